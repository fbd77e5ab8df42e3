/*
 * wire.c: drives the operations of the client library. All waits can be interrupted.
 */
#include "postgres.h"

#include <poll.h>

#include "base/assertion.h"
#include "remote/connections/level.h"
#include "remote/connections/prepared.h"
#include "remote/connections/wait.h"
#include "remote/connections/wire.h"

uint64 kluster_round_trips = 0;

void
kluster_start_step(KlusterConnection *connection, KlusterWireStep step, KlusterOutcome *outcome)
{
	switch (step)
	{
		case KLUSTER_STEP_QUERY:
			elog(ERROR, "a query is started with its text");
			break;
		case KLUSTER_STEP_FETCH:
			if (connection->running != NULL)
				kluster_start_prepared_row(connection, &outcome->row);
			else
				connection->waits = mysql_fetch_row_start(&outcome->row, connection->rows);
			break;
		case KLUSTER_STEP_NEXT:
			connection->waits = mysql_next_result_start(&outcome->failed, connection->mysql);
			break;
	}
}

static void
continue_step(KlusterConnection *connection, KlusterWireStep step, KlusterOutcome *outcome, int happened)
{
	switch (step)
	{
		case KLUSTER_STEP_QUERY:
			if (connection->running != NULL)
				kluster_continue_prepared(connection, &outcome->failed, happened);
			else
				connection->waits = mysql_real_query_cont(&outcome->failed, connection->mysql, happened);
			break;
		case KLUSTER_STEP_FETCH:
			if (connection->running != NULL)
				kluster_continue_prepared_row(connection, &outcome->row, happened);
			else
				connection->waits = mysql_fetch_row_cont(&outcome->row, connection->rows, happened);
			break;
		case KLUSTER_STEP_NEXT:
			connection->waits = mysql_next_result_cont(&outcome->failed, connection->mysql, happened);
			break;
	}
}

bool
kluster_finish_step(KlusterConnection *connection, KlusterWireStep step, KlusterOutcome *outcome,
					TimestampTz until)
{
	while (connection->waits != 0)
	{
		int happened = kluster_wait(connection, connection->waits, until);

		if (happened == MYSQL_WAIT_TIMEOUT)
		{
			kluster_drop(connection);
			return false;
		}
		continue_step(connection, step, outcome, happened);
	}
	return true;
}

bool
kluster_poll_step(KlusterConnection *connection, KlusterWireStep step, KlusterOutcome *outcome)
{
	while (connection->waits != 0)
	{
		struct pollfd socket = {.fd = mysql_get_socket(connection->mysql), .events = POLLIN};

		if (poll(&socket, 1, 0) == 0)
			return false;
		continue_step(connection, step, outcome, MYSQL_WAIT_READ);
	}
	return true;
}

KlusterWireStep
kluster_suspended_step(KlusterConnection *connection)
{
	if (connection->rows != NULL)
		return KLUSTER_STEP_FETCH;
	return connection->in_next ? KLUSTER_STEP_NEXT : KLUSTER_STEP_QUERY;
}

void
kluster_release_rows(KlusterConnection *connection)
{
	kluster_free_rows(connection);
	connection->stream = NULL;
}

void
kluster_send_aside(KlusterConnection *connection, const char *text, TimestampTz until)
{
	KlusterOutcome outcome = {0, NULL};

	KLUSTER_ASSERT(connection->mysql != NULL && connection->waits == 0);
	/* If the timer was faster, the statement fails like on any lost connection. */
	(void) kluster_end_rest(&connection->rest);
	kluster_assert_state(connection);

	/*
	 * The client library would treat the remaining rows of a failed statement as rows of this one, and crash.
	 */
	kluster_free_rows(connection);
	connection->explained = 0;
	connection->in_reply = true;
	connection->answers_soon = false;
	connection->reply_level = kluster_writing_level();
	connection->in_next = false;
	if (!kluster_start_prepared(connection, text, &outcome.failed))
		connection->waits = mysql_real_query_start(&outcome.failed, connection->mysql, text, strlen(text));
	connection->sending = (connection->waits & MYSQL_WAIT_WRITE) != 0;
	while (connection->waits != 0 && (connection->sending || kluster_is_preparing(connection)))
	{
		int happened = kluster_wait(connection, connection->waits, until);

		if (happened == MYSQL_WAIT_TIMEOUT)
		{
			kluster_drop(connection);
			return;
		}
		continue_step(connection, KLUSTER_STEP_QUERY, &outcome, happened);
		connection->sending = (connection->waits & MYSQL_WAIT_WRITE) != 0;
	}
	connection->query_failed = outcome.failed;
}

void
kluster_send(KlusterConnection *connection, const char *text, TimestampTz until)
{
	kluster_round_trips++;
	kluster_send_aside(connection, text, until);
}

bool
kluster_advance_to_rows(KlusterConnection *connection, KlusterOutcome *outcome, TimestampTz until)
{
	for (;;)
	{
		if (outcome->failed != 0)
		{
			connection->in_reply = false;
			return false;
		}
		if (mysql_field_count(connection->mysql) > 0)
		{
			connection->rows = connection->running != NULL ? kluster_prepared_rows(connection)
														   : mysql_use_result(connection->mysql);
			return connection->rows != NULL;
		}
		connection->affected = mysql_affected_rows(connection->mysql);
		connection->insert_id = mysql_insert_id(connection->mysql);
		if (!mysql_more_results(connection->mysql))
		{
			connection->in_reply = false;
			return true;
		}
		connection->in_next = true;
		kluster_start_step(connection, KLUSTER_STEP_NEXT, outcome);
		if (!kluster_finish_step(connection, KLUSTER_STEP_NEXT, outcome, until))
			return false;
	}
}

uint64
kluster_truths_in(MYSQL_ROW row, unsigned int columns)
{
	uint64 truths = 0;

	for (unsigned int i = 0; i < Min(columns, KLUSTER_MOST_TRUTHS); i++)
		truths |= (uint64) (row[i] != NULL && row[i][0] == '1') << i;
	return truths;
}

bool
kluster_skip_reply(KlusterConnection *connection, TimestampTz until)
{
	KlusterOutcome outcome = {0, NULL};

	while (connection->in_reply)
	{
		while (connection->rows != NULL)
		{
			kluster_start_step(connection, KLUSTER_STEP_FETCH, &outcome);
			if (!kluster_finish_step(connection, KLUSTER_STEP_FETCH, &outcome, until))
				return false;
			if (outcome.row == NULL)
				kluster_release_rows(connection);
			else
				connection->truths = kluster_truths_in(outcome.row, mysql_num_fields(connection->rows));
		}
		if (mysql_errno(connection->mysql) != 0 || !mysql_more_results(connection->mysql))
		{
			connection->in_reply = false;
			return mysql_errno(connection->mysql) == 0;
		}
		connection->in_next = true;
		kluster_start_step(connection, KLUSTER_STEP_NEXT, &outcome);
		if (!kluster_finish_step(connection, KLUSTER_STEP_NEXT, &outcome, until) ||
			!kluster_advance_to_rows(connection, &outcome, until))
			return false;
	}
	return true;
}

bool
kluster_receive(KlusterConnection *connection, TimestampTz until)
{
	KlusterOutcome outcome = {connection->query_failed, NULL};

	if (connection->mysql == NULL)
		return false;
	if (kluster_finish_step(connection, kluster_suspended_step(connection), &outcome, until) &&
		kluster_advance_to_rows(connection, &outcome, until) && kluster_skip_reply(connection, until))
		return true;
	if (connection->waits != 0)
		kluster_drop(connection);
	connection->in_reply = false;
	return false;
}

bool
kluster_try_execute(KlusterConnection *connection, const char *sql, TimestampTz until)
{
	kluster_send(connection, sql, until);
	return kluster_receive(connection, until);
}
