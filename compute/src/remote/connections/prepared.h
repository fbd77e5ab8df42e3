/*
 * prepared.h: executes statements that the shard keeps prepared, as if they had been sent as text.
 *
 * For a short statement, a shard needs a quarter of its time for parsing the text. So one that a session repeats with other
 * literals is prepared, and later only its number and the values are sent. Only wire.c knows of this: errors, counts and rows
 * are in the same places as for text. `connection->running` is set from the start of such a statement until its end.
 */
#ifndef KLUSTER_PREPARED_H
#define KLUSTER_PREPARED_H

#include "remote/connections/state.h"

/*
 * Returns false if the text must be sent instead. Otherwise it is like mysql_real_query_start(): sets `connection->waits`, and
 * `*failed` at the end. The text must exist until then.
 */
extern bool kluster_start_prepared(KlusterConnection *connection, const char *text, int *failed);
extern void kluster_continue_prepared(KlusterConnection *connection, int *failed, int happened);

/* Has the shard not been told yet to execute the statement? */
extern bool kluster_is_preparing(const KlusterConnection *connection);

/* If that is so, the statement ends as failed without being executed. The server could not be told to stop it. */
extern void kluster_abandon_preparation(KlusterConnection *connection);

/* Like mysql_use_result(). */
extern MYSQL_RES *kluster_prepared_rows(KlusterConnection *connection);

/* Like mysql_fetch_row_start() and mysql_fetch_row_cont(). */
extern void kluster_start_prepared_row(KlusterConnection *connection, MYSQL_ROW *row);
extern void kluster_continue_prepared_row(KlusterConnection *connection, MYSQL_ROW *row, int happened);

/* Defines kluster.prepare_threshold; called once when the module is loaded. */
extern void kluster_prepared_init(void);

#endif
