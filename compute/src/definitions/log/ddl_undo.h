/*
 * ddl_undo.h: undoes or completes the work of an intent.
 */
#ifndef KLUSTER_DDL_UNDO_H
#define KLUSTER_DDL_UNDO_H

#include "postgres.h"

#include "definitions/log/ddl_store.h"

/* The begin of an undo that changes rows. Its statements must run in one session. */
#define KLUSTER_UNDO_ROWS "START TRANSACTION; "

/* `undo` may be NULL. */
extern bool kluster_undoes_rows(const char *undo);

/*
 * Ends the statement of a former lock holder if its session still executes it. Afterwards the statement has
 * either been executed or not. Returns false with a warning if it does not end.
 */
extern bool kluster_end_statement(const KlusterIntent *intent);

/*
 * Undoes the statement of an intent if it was executed. Returns false with a warning on failure; can be
 * repeated.
 */
extern bool kluster_take_back(const KlusterIntent *intent);

/*
 * Executes the work that was deferred to the commit. Returns false with a warning on failure; can be
 * repeated.
 */
extern bool kluster_finish(const KlusterIntent *intent);

/* Tries the same for several KlusterIntents, on all shards at once. Returns those that are finished. */
extern List *kluster_finish_together(const List *intents);

#endif
