/*
 * settle.c: ends a statement whose answer nobody wants any more.
 */
#include "postgres.h"

#include <poll.h>

#include "utils/timestamp.h"

#include "remote/connections/connect.h"
#include "remote/connections/prepared.h"
#include "remote/connections/settle.h"
#include "remote/connections/wait.h"
#include "remote/connections/wire.h"

/* Number of unwanted rows that are read before the server is told to stop. */
#define ROWS_TO_SKIP 100

/* In ms; maximum time for reading them. */
#define MILLISECONDS_TO_SKIP 20

/* In ms; how long an unwanted statement without rows may continue before the server is told to stop it. */
#define MILLISECONDS_TO_END 50

/* In ms; how long a process that ends tries to stop one statement. */
#define MILLISECONDS_AT_EXIT 1000

/* Makes the server stop the connection's statement, through another connection. */
static bool
stop_statement(KlusterConnection *connection, TimestampTz until)
{
	KlusterConnection other = {.key = {.purpose = KLUSTER_ANY},
							   .label = connection->label,
							   .host = connection->host,
							   .port = connection->port,
							   .user = connection->user,
							   .password = connection->password,
							   .wait_socket = PGINVALID_SOCKET};
	char *sql = psprintf("KILL QUERY %lu", mysql_thread_id(connection->mysql));
	volatile bool done = false;

	PG_TRY();
	{
		done = kluster_connect(&other, until) && kluster_try_execute(&other, sql, until);
	}
	PG_FINALLY();
	{
		kluster_drop(&other);
	}
	PG_END_TRY();
	return done;
}

/*
 * Waits for the end of the current operation; false if it still continues, and the connection is unchanged.
 */
static bool
ends_within(KlusterConnection *connection, KlusterWireStep step, KlusterOutcome *outcome, TimestampTz until)
{
	struct pollfd socket = {.fd = mysql_get_socket(connection->mysql), .events = POLLIN};

	while (!kluster_poll_step(connection, step, outcome))
	{
		long left = TimestampDifferenceMilliseconds(GetCurrentTimestamp(), until);

		if (left <= 0)
			return false;
		(void) poll(&socket, 1, (int) left);
	}
	return true;
}

/*
 * Reads a few rows, because this is cheaper than another connection if they are the last ones. Returns false
 * on failure, or if there are more rows.
 */
static bool
skip_few_rows(KlusterConnection *connection)
{
	KlusterOutcome outcome = {0, NULL};
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), MILLISECONDS_TO_SKIP);

	for (int i = 0; i < ROWS_TO_SKIP && connection->rows != NULL; i++)
	{
		if (connection->waits == 0)
			kluster_start_step(connection, KLUSTER_STEP_FETCH, &outcome);
		if (!ends_within(connection, KLUSTER_STEP_FETCH, &outcome, until))
			return false;
		if (outcome.row == NULL)
			kluster_release_rows(connection);
	}
	return connection->rows == NULL && !mysql_more_results(connection->mysql);
}

/*
 * Waits briefly for a short query, or for the statement of kluster_execute_later(), normally a batch that takes some milliseconds.
 */
static bool
ends_soon(KlusterConnection *connection, KlusterOutcome *outcome)
{
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), MILLISECONDS_TO_END);

	return !connection->sending && kluster_suspended_step(connection) == KLUSTER_STEP_QUERY &&
		   ends_within(connection, KLUSTER_STEP_QUERY, outcome, until);
}

/* Reads the rest of the reply; closes the connection after the timeout. */
static void
finish_reply(KlusterConnection *connection, TimestampTz until)
{
	KlusterOutcome outcome = {connection->query_failed, NULL};
	KlusterWireStep step = kluster_suspended_step(connection);
	/* The next row was not requested yet. */
	bool between_rows = step == KLUSTER_STEP_FETCH && connection->waits == 0;

	if (!kluster_finish_step(connection, step, &outcome, until))
		kluster_drop(connection);
	else if (step == KLUSTER_STEP_FETCH && outcome.row == NULL && !between_rows)
		kluster_release_rows(connection);
	else if (step != KLUSTER_STEP_FETCH)
		kluster_advance_to_rows(connection, &outcome, until);
	if (connection->mysql != NULL && !kluster_skip_reply(connection, until) && connection->in_reply)
		kluster_drop(connection);
}

bool
kluster_finish_short_reply(KlusterConnection *connection)
{
	if (connection->rows != NULL && skip_few_rows(connection))
		connection->in_reply = false;
	return !connection->in_reply;
}

void
kluster_settle_reply(KlusterConnection *connection, TimestampTz until)
{
	KlusterOutcome outcome = {connection->query_failed, NULL};

	if (connection->mysql == NULL || !connection->in_reply)
		return;
	connection->stream = NULL;
	kluster_abandon_preparation(connection);
	if (connection->later != NULL && ends_soon(connection, &outcome))
	{
		if (kluster_advance_to_rows(connection, &outcome, until))
			(void) kluster_skip_reply(connection, until);
		return;
	}
	if (connection->answers_soon && ends_soon(connection, &outcome))
		(void) kluster_advance_to_rows(connection, &outcome, until);
	if (kluster_finish_short_reply(connection))
		return;
	if (until == 0)
		until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), 5000);
	/* A meter needs the counters of the session. */
	if ((!connection->active && connection->meter == NULL) || connection->sending ||
		kluster_has_moved(connection) || !stop_statement(connection, until))
	{
		kluster_drop(connection);
		return;
	}
	finish_reply(connection, until);
}

void
kluster_settle(KlusterConnection *connection, TimestampTz until)
{
	kluster_settle_reply(connection, until);
	kluster_forget_later(connection);
	kluster_blame(connection, NULL);
}

static void
stop_at_exit(KlusterConnection *connection, void *argument)
{
	if (connection->key.purpose == KLUSTER_DATA && connection->mysql != NULL && connection->waits != 0 &&
		connection->in_reply && connection->prepared == KLUSTER_NOT_PREPARED &&
		!kluster_has_moved(connection))
		(void) stop_statement(connection,
							  TimestampTzPlusMilliseconds(GetCurrentTimestamp(), MILLISECONDS_AT_EXIT));
}

void
kluster_stop_all_statements(void)
{
	kluster_each_connection(stop_at_exit, NULL);
}
