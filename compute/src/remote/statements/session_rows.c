/*
 * session_rows.c: divides the growth of the Handler_read counters among the statements of the client.
 */
#include "postgres.h"

#include "utils/timestamp.h"

#include "remote/connections/connect.h"
#include "remote/connections/settle.h"
#include "remote/statements/meter.h"
#include "remote/statements/result.h"
#include "remote/statements/session_rows.h"

/* After so many statements the counters are fetched in any case, because the errors of their estimates add up. */
#define MOST_UNMEASURED 2000

/* In ms; how long a statement that is complete waits for the counters. */
#define PATIENCE 1000

/* A shard that answers slowly is overloaded. So a question counts once more for each PROMPT_ANSWER, in µs, up to MOST_COUNTED times. */
#define PROMPT_ANSWER 2500
#define MOST_COUNTED 100

static enum
{
	UNTRACKED,
	BETWEEN,
	COUNTING
} phase = UNTRACKED;

/* The connections that the statement has used, linked by `reading.next`. */
static KlusterConnection *used = NULL;

static bool wants_sample = false;
static int questions = 0;

/* A new session on the server counts from 0, and its greeting has read a little. */
static void
follow_session(KlusterConnection *connection)
{
	KlusterReadingState *reading = &connection->reading;

	if (reading->session != connection->number)
		*reading = (KlusterReadingState){.session = connection->number,
										 .unmeasured = 1,
										 .is_used = reading->is_used,
										 .next = reading->next};
}

static bool
fetch(KlusterConnection *connection, TimestampTz until)
{
	KlusterReadingState *reading = &connection->reading;
	TimestampTz asked_at = GetCurrentTimestamp();
	bool has_answered;

	questions++;
	/* Set first, because the wait can be cancelled. */
	reading->is_unknown = true;
	has_answered = kluster_fetch_read_counters(connection, &reading->counted, until);
	questions += Min(Max(GetCurrentTimestamp() - asked_at, 0) / PROMPT_ANSWER, MOST_COUNTED - 1);
	if (!has_answered)
		return false;
	reading->is_unknown = false;
	reading->unmeasured = 0;
	reading->expected = 0;
	return true;
}

static KlusterConnection *
take_used(void)
{
	KlusterConnection *connection = used;

	used = connection->reading.next;
	connection->reading.is_used = false;
	return connection;
}

static void
add_used(KlusterConnection *connection)
{
	connection->reading.is_used = true;
	connection->reading.next = used;
	used = connection;
}

bool
kluster_abandon_session_rows(bool is_slow)
{
	bool has_used = used != NULL && phase == COUNTING;

	while (used != NULL)
	{
		KlusterReadingState *reading = &take_used()->reading;

		reading->unmeasured++;
		reading->is_unknown = reading->is_unknown || is_slow || phase != COUNTING;
	}
	if (phase == COUNTING)
		phase = BETWEEN;
	return has_used;
}

void
kluster_forget_session_rows(void)
{
	(void) kluster_abandon_session_rows(true);
	phase = UNTRACKED;
}

void
kluster_begin_session_rows(bool is_sample, bool continues)
{
	if (!continues)
		(void) kluster_abandon_session_rows(false);
	wants_sample = is_sample || used != NULL;
	phase = COUNTING;
}

void
kluster_note_session_statement(KlusterConnection *connection)
{
	KlusterReadingState *reading = &connection->reading;

	if (!kluster_serves_client(connection))
		return;
	follow_session(connection);
	if (phase != COUNTING)
	{
		reading->unmeasured++;
		reading->is_unknown = reading->is_unknown || phase == UNTRACKED;
		return;
	}
	if (reading->is_used)
		return;
	add_used(connection);
	reading->received = 0;
	if (!reading->is_unknown && reading->unmeasured < (wants_sample ? 1 : MOST_UNMEASURED))
		return;
	/* Without a deadline, like the statement that follows. */
	if (!fetch(connection, 0) && connection->replica != 0)
		kluster_leave_replica(connection, NULL);
}

/* Does somebody still wait for its answer? */
static bool
is_busy(const KlusterConnection *connection, MemoryContext finished)
{
	return connection->later != NULL || (connection->in_reply && connection->stream != NULL &&
										 !kluster_is_result_in(connection->stream, finished));
}

/* Adds the rows of the statement on one connection; false if they are not known. */
static bool
measure(KlusterConnection *connection, uint64 expected, KlusterRowsRead *read)
{
	KlusterReadingState before = connection->reading;
	uint64 rows;

	/* The end of a scan may still read the rest, which keeps the connection open. Within a series it could not go on. */
	if (before.is_unknown || (connection->stream != NULL && kluster_is_series(connection->stream)) ||
		!kluster_finish_short_reply(connection))
		return false;
	/* The end of the deadline closes the connection, which a transaction would not survive. */
	if (!fetch(connection,
			   connection->active ? 0 : TimestampTzPlusMilliseconds(GetCurrentTimestamp(), PATIENCE)))
		return false;
	rows = connection->reading.counted - before.counted;
	if (before.unmeasured > 0)
	{
		/* A small excess is rather the error of the earlier estimates. */
		rows = rows > before.expected + before.expected / 4 + before.unmeasured ? rows - before.expected
																				: expected;
		read->is_exact = false;
	}
	read->rows += rows;
	return true;
}

KlusterRowsRead
kluster_end_session_rows(bool is_slow, uint64 expected, MemoryContext finished)
{
	KlusterRowsRead read = {.is_exact = true};
	bool measures = wants_sample || is_slow;
	List *open = NIL;
	int left = 0;
	ListCell *cell;

	for (const KlusterConnection *each = used; each != NULL; each = each->reading.next)
		left++;
	for (; used != NULL; left--)
	{
		KlusterConnection *connection = take_used();
		uint64 share = expected / left;

		expected -= share;
		share = Max(share, connection->reading.received);
		follow_session(connection);
		if (measures && is_busy(connection, finished))
			open = lappend(open, connection);
		else if (!measures || !measure(connection, share, &read))
		{
			connection->reading.unmeasured++;
			connection->reading.expected += share;
			connection->reading.is_unknown = connection->reading.is_unknown || measures;
			read.rows += share;
			read.is_exact = false;
		}
	}
	foreach(cell, open)
		add_used(lfirst(cell));
	read.is_exact = read.is_exact && open == NIL;
	read.is_sample = read.is_exact && wants_sample;
	read.questions = questions;
	questions = 0;
	phase = BETWEEN;
	list_free(open);
	return read;
}
