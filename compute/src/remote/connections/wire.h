/*
 * wire.h: sends text on an open connection and reads the reply. It knows no transactions, and repeats nothing.
 */
#ifndef KLUSTER_WIRE_H
#define KLUSTER_WIRE_H

#include "remote/connections/state.h"

/*
 * Sends a statement and waits until it is sent completely. The text must exist until the answer has arrived.
 * Errors are reported when the answer is received.
 */
extern void kluster_send(KlusterConnection *connection, const char *text, TimestampTz until);

/* The same for a text that is no part of the client's work, such as a greeting. It does not count as a round trip. */
extern void kluster_send_aside(KlusterConnection *connection, const char *text, TimestampTz until);

/* How often this process has called kluster_send(). */
extern uint64 kluster_round_trips;

/*
 * Receives the whole answer. Returns false after an error, or if it did not arrive in time; in the second
 * case the connection is closed.
 */
extern bool kluster_receive(KlusterConnection *connection, TimestampTz until);

/*
 * Like kluster_execute, but returns false instead of raising an error, and ends at `until` at the latest (0:
 * no limit). Used at the end of transactions.
 */
extern bool kluster_try_execute(KlusterConnection *connection, const char *sql, TimestampTz until);

/*
 * Operations of the client library. Each is started once and continued after each wait. `connection->waits`
 * is set while it is suspended.
 */
typedef enum KlusterWireStep
{
	KLUSTER_STEP_QUERY,
	KLUSTER_STEP_FETCH,
	KLUSTER_STEP_NEXT
} KlusterWireStep;

typedef struct KlusterOutcome
{
	int failed;	   /* KLUSTER_STEP_QUERY: non-zero; KLUSTER_STEP_NEXT: -1 no more, > 0 error */
	MYSQL_ROW row; /* KLUSTER_STEP_FETCH */
} KlusterOutcome;

/* Starts a fetch, or the step to the next result. kluster_send() starts a query. */
extern void kluster_start_step(KlusterConnection *connection, KlusterWireStep step, KlusterOutcome *outcome);

/*
 * Continues the operation until its end. Returns false after the timeout or a failover; the connection is
 * closed then.
 */
extern bool kluster_finish_step(KlusterConnection *connection, KlusterWireStep step, KlusterOutcome *outcome,
								TimestampTz until);

/* Continues the operation without waiting; false if the server has not sent enough data yet. */
extern bool kluster_poll_step(KlusterConnection *connection, KlusterWireStep step, KlusterOutcome *outcome);

/* The suspended operation of the connection. */
extern KlusterWireStep kluster_suspended_step(KlusterConnection *connection);

/*
 * Goes to the first result of the reply that has rows, or to the last result. The operation that has read the
 * current result must have ended with `outcome`. Returns false on failure.
 */
extern bool
kluster_advance_to_rows(KlusterConnection *connection, KlusterOutcome *outcome, TimestampTz until);

/* Reads and discards the remaining rows and results. Returns false on failure. */
extern bool kluster_skip_reply(KlusterConnection *connection, TimestampTz until);

/* Separates the connection from its rows, and from the result that reads them. */
extern void kluster_release_rows(KlusterConnection *connection);

/* A bit for each of the first KLUSTER_MOST_TRUTHS fields. */
extern uint64 kluster_truths_in(MYSQL_ROW row, unsigned int columns);

#endif
