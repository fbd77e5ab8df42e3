/*
 * statement.c: executes statements and reads rows. All waits can be interrupted.
 */
#include "postgres.h"

#include <mysqld_error.h>
#include <poll.h>

#include "access/tupdesc.h"
#include "access/xact.h"
#include "catalog/pg_type.h"
#include "executor/tuptable.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/resowner.h"
#include "utils/timestamp.h"
#include "utils/tuplestore.h"

#include "remote/deadlock.h"
#include "remote/journal.h"
#include "remote/remote.h"
#include "remote/transaction.h"

/* Number of unwanted rows that are read before the server is told to stop. */
#define ROWS_TO_SKIP 100

/* In ms; maximum time for reading them. */
#define MILLISECONDS_TO_SKIP 20

/* In ms; how long an unwanted statement without rows may continue before the server is told to stop it. */
#define MILLISECONDS_TO_END 50

struct KlusterResult
{
	KlusterConnection *connection;
	MemoryContext context; /* of this result alone */
	MemoryContextCallback forget;
	ResourceOwner owner;
	char *sql;		   /* the statement */
	char *text;		   /* with what was sent before it */
	bool first;		   /* nothing is lost when it is sent again */
	TimestampTz since; /* time of the first repetition; 0: none */
	int columns;
	bool started;	/* the server answered: columns are known */
	bool delivered; /* some rows */
	bool ended;
	bool busy; /* its rows are being read: an error meanwhile means that the others are lost */
	int level; /* nesting level of the subtransaction that reads them */

	/* Rows that are stored locally. */
	Tuplestorestate *store;
	TupleTableSlot *slot;
	char **values;
	unsigned long *lengths;
};

/*
 * Operations of the client library. Each is started once and continued after each wait. `connection->waits`
 * is set while it is suspended.
 */
typedef enum Step
{
	STEP_QUERY,
	STEP_FETCH,
	STEP_NEXT
} Step;

typedef struct StepOutcome
{
	int failed;	   /* STEP_QUERY: non-zero; STEP_NEXT: -1 no more, > 0 error */
	MYSQL_ROW row; /* STEP_FETCH */
} StepOutcome;

static void
start_step(KlusterConnection *connection, Step step, StepOutcome *outcome)
{
	switch (step)
	{
		case STEP_QUERY:
			elog(ERROR, "a query is started with its text");
			break;
		case STEP_FETCH:
			connection->waits = mysql_fetch_row_start(&outcome->row, connection->rows);
			break;
		case STEP_NEXT:
			connection->waits = mysql_next_result_start(&outcome->failed, connection->mysql);
			break;
	}
}

static void
continue_step(KlusterConnection *connection, Step step, StepOutcome *outcome, int happened)
{
	switch (step)
	{
		case STEP_QUERY:
			connection->waits = mysql_real_query_cont(&outcome->failed, connection->mysql, happened);
			break;
		case STEP_FETCH:
			connection->waits = mysql_fetch_row_cont(&outcome->row, connection->rows, happened);
			break;
		case STEP_NEXT:
			connection->waits = mysql_next_result_cont(&outcome->failed, connection->mysql, happened);
			break;
	}
}

/*
 * Continues the operation until its end. Returns false after the timeout or a failover; the connection is
 * closed then.
 */
static bool
finish_step(KlusterConnection *connection, Step step, StepOutcome *outcome, TimestampTz until)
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

/* The suspended operation of the connection. */
static Step
suspended_step(KlusterConnection *connection)
{
	if (connection->rows != NULL)
		return STEP_FETCH;
	return connection->in_next ? STEP_NEXT : STEP_QUERY;
}

static void
free_rows(KlusterConnection *connection)
{
	if (connection->rows != NULL)
	{
		connection->rows->handle = NULL;
		mysql_free_result(connection->rows);
	}
	connection->rows = NULL;
}

static void
release_rows(KlusterConnection *connection)
{
	free_rows(connection);
	connection->stream = NULL;
}

/* Adds the commands that must precede the statement; `level`: the nesting level of the statement. */
static char *
with_preamble_at(KlusterConnection *connection, const char *sql, int level)
{
	StringInfoData text;

	initStringInfo(&text);
	if (connection->key.purpose == KLUSTER_DATA)
		kluster_append_preamble(connection, level, &text);
	appendStringInfoString(&text, sql);
	return text.data;
}

static char *
with_preamble(KlusterConnection *connection, const char *sql)
{
	return with_preamble_at(connection, sql, kluster_writing_level());
}

void
kluster_send(KlusterConnection *connection, const char *text, TimestampTz until)
{
	StepOutcome outcome = {0, NULL};

	/*
	 * The client library would treat the remaining rows of a failed statement as rows of this one, and crash.
	 */
	free_rows(connection);
	connection->explained = 0;
	connection->in_reply = true;
	connection->reply_level = kluster_writing_level();
	connection->in_next = false;
	connection->waits = mysql_real_query_start(&outcome.failed, connection->mysql, text, strlen(text));
	connection->sending = (connection->waits & MYSQL_WAIT_WRITE) != 0;
	while (connection->waits != 0 && connection->sending)
	{
		int happened = kluster_wait(connection, connection->waits, until);

		if (happened == MYSQL_WAIT_TIMEOUT)
		{
			kluster_drop(connection);
			return;
		}
		continue_step(connection, STEP_QUERY, &outcome, happened);
		connection->sending = (connection->waits & MYSQL_WAIT_WRITE) != 0;
	}
	connection->query_failed = outcome.failed;
}

/*
 * Goes to the first result of the reply that has rows, or to the last result. The operation that has read the
 * current result must have ended with `outcome`. Returns false on failure.
 */
static bool
advance_to_rows(KlusterConnection *connection, StepOutcome *outcome, TimestampTz until)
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
			connection->rows = mysql_use_result(connection->mysql);
			return connection->rows != NULL;
		}
		if (!mysql_more_results(connection->mysql))
		{
			connection->in_reply = false;
			return true;
		}
		connection->in_next = true;
		start_step(connection, STEP_NEXT, outcome);
		if (!finish_step(connection, STEP_NEXT, outcome, until))
			return false;
	}
}

/* Reads and discards the remaining rows and results. Returns false on failure. */
static bool
skip_reply(KlusterConnection *connection, TimestampTz until)
{
	StepOutcome outcome = {0, NULL};

	while (connection->in_reply)
	{
		while (connection->rows != NULL)
		{
			start_step(connection, STEP_FETCH, &outcome);
			if (!finish_step(connection, STEP_FETCH, &outcome, until))
				return false;
			if (outcome.row == NULL)
				release_rows(connection);
		}
		if (mysql_errno(connection->mysql) != 0 || !mysql_more_results(connection->mysql))
		{
			connection->in_reply = false;
			return mysql_errno(connection->mysql) == 0;
		}
		connection->in_next = true;
		start_step(connection, STEP_NEXT, &outcome);
		if (!finish_step(connection, STEP_NEXT, &outcome, until) ||
			!advance_to_rows(connection, &outcome, until))
			return false;
	}
	return true;
}

/* Stores the remaining rows locally, so that the connection can be used. */
static void store_aside(KlusterResult *result);

static void settle_reply(KlusterConnection *connection, TimestampTz until);

static void
make_free(KlusterConnection *connection)
{
	if (!connection->in_reply)
		return;
	if (connection->later != NULL)
		kluster_await(connection);
	else if (connection->stream != NULL)
		store_aside(connection->stream);
	else
		settle_reply(connection, 0);
	/* Without a remote transaction, a new connection can be used instead. */
	if (connection->mysql == NULL && !connection->begun)
		kluster_make_ready(connection);
	if (connection->mysql == NULL)
		kluster_lost(connection);
}

bool
kluster_try_execute(KlusterConnection *connection, const char *sql, TimestampTz until)
{
	kluster_send(connection, sql, until);
	return kluster_receive(connection, until);
}

bool
kluster_receive(KlusterConnection *connection, TimestampTz until)
{
	StepOutcome outcome = {connection->query_failed, NULL};

	if (connection->mysql == NULL)
		return false;
	if (finish_step(connection, suspended_step(connection), &outcome, until) &&
		advance_to_rows(connection, &outcome, until) && skip_reply(connection, until))
		return true;
	if (connection->waits != 0)
		kluster_drop(connection);
	connection->in_reply = false;
	return false;
}

bool
kluster_violates_foreign_key(KlusterConnection *connection)
{
	unsigned int code = kluster_error_code(connection);

	return code == ER_NO_REFERENCED_ROW_2 || code == ER_ROW_IS_REFERENCED_2;
}

bool
kluster_execute_unless_linked(KlusterConnection *connection, const char *sql, uint64 *affected)
{
	bool first = !connection->begun;
	TimestampTz since = 0;
	char *text;

	make_free(connection);
	text = with_preamble(connection, sql);
	while (!kluster_try_execute(connection, text, 0))
	{
		if (kluster_violates_foreign_key(connection))
			return false;
		if (!kluster_prepare_repetition(connection, first, &since))
			kluster_fail(connection, sql);
		pfree(text);
		text = with_preamble(connection, sql);
	}
	if (affected != NULL)
		*affected = (uint64) mysql_affected_rows(connection->mysql);
	pfree(text);
	return true;
}

void
kluster_execute(KlusterConnection *connection, const char *sql, uint64 *affected)
{
	if (!kluster_execute_unless_linked(connection, sql, affected))
		kluster_fail(connection, sql);
}

void
kluster_forget_later(KlusterConnection *connection)
{
	if (connection->later != NULL)
		pfree(connection->later);
	connection->later = NULL;
}

void
kluster_blame(KlusterConnection *connection, const KlusterBlame *blame)
{
	connection->blame = blame == NULL ? (KlusterBlame){NULL, InvalidOid, NULL} : *blame;
}

void
kluster_execute_later(KlusterConnection *connection, const char *sql)
{
	MemoryContext caller;

	if (!connection->begun)
	{
		kluster_execute(connection, sql, NULL);
		kluster_journal_insert(connection, sql);
		kluster_blame(connection, NULL);
		return;
	}
	make_free(connection);
	caller = MemoryContextSwitchTo(TopMemoryContext);
	connection->later = with_preamble(connection, sql);
	MemoryContextSwitchTo(caller);
	kluster_journal_insert(connection, sql);
	kluster_send(connection, connection->later, 0);
}

void
kluster_forget_failure(KlusterConnection *connection)
{
	if (connection->failure != NULL)
		FreeErrorData(connection->failure);
	connection->failure = NULL;
}

/*
 * Keeps an error for the subtransaction to which the statement belongs, because an inner one could catch it.
 */
static void
keep_failure(KlusterConnection *connection)
{
	MemoryContext caller = MemoryContextSwitchTo(TopMemoryContext);

	kluster_forget_failure(connection);
	connection->failure = CopyErrorData();
	connection->failure_level = connection->reply_level;
	MemoryContextSwitchTo(caller);
}

void
kluster_await(KlusterConnection *connection)
{
	TimestampTz since = 0;
	char *sql;

	if (connection->later == NULL)
		return;
	/* The statement itself is part of the journal, so it was repeated too. */
	if (kluster_receive(connection, 0) || kluster_repeat_inserts(connection, &since))
	{
		kluster_forget_later(connection);
		kluster_blame(connection, NULL);
		return;
	}
	sql = connection->later == NULL ? NULL : pstrdup(connection->later);
	kluster_forget_later(connection);
	PG_TRY();
	{
		kluster_fail(connection, sql);
	}
	PG_CATCH();
	{
		if (connection->reply_level < GetCurrentTransactionNestLevel())
			keep_failure(connection);
		PG_RE_THROW();
	}
	PG_END_TRY();
}

/* Called when the memory of a result is released: its rows will not be read. */
static void
forget_result(void *argument)
{
	KlusterResult *result = argument;

	if (result->connection->stream == result)
		result->connection->stream = NULL;
	if (result->slot != NULL)
		ExecDropSingleTupleTableSlot(result->slot);
	result->slot = NULL;
}

static void
send_query(KlusterResult *result)
{
	KlusterConnection *connection = result->connection;
	MemoryContext caller = MemoryContextSwitchTo(result->context);
	bool was_busy = result->busy;

	result->text = with_preamble_at(connection, result->sql, result->level);
	MemoryContextSwitchTo(caller);
	connection->stream = result;
	result->busy = true;
	kluster_send(connection, result->text, 0);
	result->busy = was_busy;
	connection->reply_level = result->level;
}

KlusterResult *
kluster_query_start(KlusterConnection *connection, const char *sql, int level)
{
	MemoryContext context;
	KlusterResult *result;

	make_free(connection);
	context = AllocSetContextCreate(CurrentMemoryContext, "kluster result", ALLOCSET_SMALL_SIZES);
	result = MemoryContextAllocZero(context, sizeof(KlusterResult));
	result->connection = connection;
	result->context = context;
	result->owner = CurrentResourceOwner;
	result->forget.func = forget_result;
	result->forget.arg = result;
	MemoryContextRegisterResetCallback(context, &result->forget);
	result->first = connection->key.purpose == KLUSTER_DATA && !connection->begun;
	result->sql = MemoryContextStrdup(context, sql);
	result->level = level;
	send_query(result);
	/*
	 * A rollback to an earlier savepoint is possible only when no rows are being received, so they are stored
	 * locally.
	 */
	if (connection->depth > level)
		store_aside(result);
	return result;
}

/* Continues the operation without waiting; false if the server has not sent enough data yet. */
static bool
poll_step(KlusterConnection *connection, Step step, StepOutcome *outcome)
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

/* Reads the columns when the answer has arrived. Returns false if the statement had to be sent again. */
static bool
begin_rows(KlusterResult *result, StepOutcome *outcome)
{
	KlusterConnection *connection = result->connection;

	if (!advance_to_rows(connection, outcome, 0))
	{
		if (!kluster_prepare_repetition(connection, result->first, &result->since))
			kluster_fail(connection, result->sql);
		send_query(result);
		return false;
	}
	result->started = true;
	result->columns = connection->rows == NULL ? 0 : (int) mysql_num_fields(connection->rows);
	if (connection->rows != NULL)
		return true;
	result->ended = true;
	connection->stream = NULL;
	return true;
}

/* Ends the result after its last row. */
static void
end_rows(KlusterResult *result)
{
	KlusterConnection *connection = result->connection;

	result->ended = true;
	release_rows(connection);
	if (!skip_reply(connection, 0))
		kluster_fail(connection, result->sql);
}

static bool
start_reading(KlusterResult *result, bool wait)
{
	while (!result->started)
	{
		StepOutcome outcome = {result->connection->query_failed, NULL};

		if (result->connection->mysql == NULL ||
			!(wait ? finish_step(result->connection, STEP_QUERY, &outcome, 0)
				   : poll_step(result->connection, STEP_QUERY, &outcome)))
		{
			if (result->connection->mysql != NULL)
				return false;
			outcome.failed = 1;
		}
		begin_rows(result, &outcome);
	}
	return true;
}

static KlusterFetch
fetch_stored(KlusterResult *result, char ***values, unsigned long **lengths)
{
	/*
	 * A row that is read from disk must exist until the next one is read, which may be longer than the
	 * caller's memory context.
	 */
	MemoryContext caller = MemoryContextSwitchTo(result->context);
	bool found = tuplestore_gettupleslot(result->store, true, false, result->slot);

	MemoryContextSwitchTo(caller);
	if (!found)
		return KLUSTER_END;
	slot_getallattrs(result->slot);
	for (int i = 0; i < result->columns; i++)
	{
		bytea *value = result->slot->tts_isnull[i] ? NULL : DatumGetByteaPP(result->slot->tts_values[i]);

		result->values[i] = value == NULL ? NULL : VARDATA_ANY(value);
		result->lengths[i] = value == NULL ? 0 : VARSIZE_ANY_EXHDR(value) - 1;
	}
	*values = result->values;
	*lengths = result->lengths;
	return KLUSTER_ROW;
}

/* MySQL reports a deadlock only when the first row is read, after the columns. */
static bool
repeats_before_rows(KlusterResult *result)
{
	KlusterConnection *connection = result->connection;

	if (result->delivered || !kluster_may_repeat_inserts(connection))
		return false;
	release_rows(connection);
	connection->in_reply = false;
	return kluster_repeat_inserts(connection, &result->since);
}

static KlusterFetch
fetch(KlusterResult *result, bool wait, char ***values, unsigned long **lengths)
{
	KlusterConnection *connection = result->connection;
	StepOutcome outcome = {0, NULL};

	if (result->store != NULL)
		return fetch_stored(result, values, lengths);
	if (result->ended)
		return KLUSTER_END;
	if ((result->started || connection->mysql != NULL) && connection->stream != result)
		kluster_lost(connection);
	if (!start_reading(result, wait))
		return KLUSTER_LATER;
	if (result->ended)
		return KLUSTER_END;
	if (connection->waits == 0)
		start_step(connection, STEP_FETCH, &outcome);
	if (!(wait ? finish_step(connection, STEP_FETCH, &outcome, 0)
			   : poll_step(connection, STEP_FETCH, &outcome)))
	{
		if (connection->mysql == NULL)
			kluster_lost(connection);
		return KLUSTER_LATER;
	}
	if (outcome.row == NULL)
	{
		if (mysql_errno(connection->mysql) != 0)
		{
			if (!repeats_before_rows(result))
				kluster_fail(connection, result->sql);
			result->started = false;
			send_query(result);
			return fetch(result, wait, values, lengths);
		}
		end_rows(result);
		return KLUSTER_END;
	}
	result->delivered = true;
	*values = outcome.row;
	*lengths = mysql_fetch_lengths(connection->rows);
	return KLUSTER_ROW;
}

KlusterResult *
kluster_query(KlusterConnection *connection, const char *sql)
{
	KlusterResult *result = kluster_query_start(connection, sql, kluster_writing_level());

	(void) kluster_columns(result);
	return result;
}

int
kluster_columns(KlusterResult *result)
{
	result->busy = true;
	start_reading(result, true);
	result->busy = false;
	return result->columns;
}

bool
kluster_fetch(KlusterResult *result, char ***values, unsigned long **lengths)
{
	KlusterFetch fetched;

	result->busy = true;
	fetched = fetch(result, true, values, lengths);
	result->busy = false;
	return fetched == KLUSTER_ROW;
}

KlusterFetch
kluster_try_fetch(KlusterResult *result, char ***values, unsigned long **lengths)
{
	KlusterFetch fetched;

	result->busy = true;
	fetched = fetch(result, false, values, lengths);
	result->busy = false;
	return fetched;
}

pgsocket
kluster_result_socket(KlusterResult *result)
{
	if (result->store != NULL || result->ended || result->connection->mysql == NULL)
		return PGINVALID_SOCKET;
	return mysql_get_socket(result->connection->mysql);
}

bool
kluster_result_waits(KlusterResult *result)
{
	return kluster_result_socket(result) != PGINVALID_SOCKET && result->connection->waits != 0;
}

void
kluster_check_source(KlusterResult *result)
{
	if (kluster_result_socket(result) == PGINVALID_SOCKET)
		return;
	if (kluster_has_moved(result->connection))
		kluster_give_up(result->connection);
	else
		kluster_check_deadlock(result->connection);
}

void
kluster_close(KlusterResult *result)
{
	/* Its file on disk belongs to the transaction, whose end would report it as missing. */
	if (result->store != NULL)
		tuplestore_end(result->store);
	/* The next statement on the connection discards the remaining rows. */
	MemoryContextDelete(result->context);
}

bool
kluster_has_row(KlusterConnection *connection, const char *sql)
{
	KlusterResult *result = kluster_query(connection, sql);
	char **values;
	unsigned long *lengths;
	bool found = kluster_fetch(result, &values, &lengths);

	kluster_close(result);
	return found;
}

/* Creates the local store: columns of bytes, each with a zero byte at its end. */
static Tuplestorestate *
make_store(KlusterResult *result)
{
	TupleDesc columns = CreateTemplateTupleDesc(result->columns);
	ResourceOwner caller = CurrentResourceOwner;
	Tuplestorestate *store;

	for (int i = 0; i < result->columns; i++)
		TupleDescInitEntry(columns, (AttrNumber) (i + 1), NULL, BYTEAOID, -1, 0);
	result->slot = MakeSingleTupleTableSlot(columns, &TTSOpsMinimalTuple);
	result->values = palloc0(sizeof(char *) * (result->columns + 1));
	result->lengths = palloc0(sizeof(unsigned long) * (result->columns + 1));
	CurrentResourceOwner = result->owner;
	store = tuplestore_begin_heap(false, false, work_mem);
	CurrentResourceOwner = caller;
	return store;
}

static void
store_row(KlusterResult *result, Tuplestorestate *store, MemoryContext scratch, char **row,
		  unsigned long *lengths)
{
	MemoryContext caller = MemoryContextSwitchTo(scratch);
	Datum *values = palloc(sizeof(Datum) * (result->columns + 1));
	bool *nulls = palloc(sizeof(bool) * (result->columns + 1));

	for (int i = 0; i < result->columns; i++)
	{
		nulls[i] = row[i] == NULL;
		values[i] =
			nulls[i] ? (Datum) 0 : PointerGetDatum(cstring_to_text_with_len(row[i], (int) lengths[i] + 1));
	}
	MemoryContextSwitchTo(result->context);
	tuplestore_putvalues(store, result->slot->tts_tupleDescriptor, values, nulls);
	MemoryContextSwitchTo(caller);
	MemoryContextReset(scratch);
}

static void
store_aside(KlusterResult *result)
{
	MemoryContext caller = MemoryContextSwitchTo(result->context);
	MemoryContext scratch = AllocSetContextCreate(result->context, "kluster row", ALLOCSET_DEFAULT_SIZES);
	Tuplestorestate *store;
	char **row;
	unsigned long *lengths;

	result->busy = true;
	start_reading(result, true);
	store = make_store(result);
	while (fetch(result, true, &row, &lengths) == KLUSTER_ROW)
		store_row(result, store, scratch, row, lengths);
	result->store = store;
	result->busy = false;
	MemoryContextDelete(scratch);
	MemoryContextSwitchTo(caller);
}

void
kluster_keep_rows(KlusterConnection *connection)
{
	if (connection->in_reply && connection->later == NULL && connection->stream != NULL)
		store_aside(connection->stream);
}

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
ends_within(KlusterConnection *connection, Step step, StepOutcome *outcome, TimestampTz until)
{
	struct pollfd socket = {.fd = mysql_get_socket(connection->mysql), .events = POLLIN};

	while (!poll_step(connection, step, outcome))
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
	StepOutcome outcome = {0, NULL};
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), MILLISECONDS_TO_SKIP);

	for (int i = 0; i < ROWS_TO_SKIP && connection->rows != NULL; i++)
	{
		if (connection->waits == 0)
			start_step(connection, STEP_FETCH, &outcome);
		if (!ends_within(connection, STEP_FETCH, &outcome, until))
			return false;
		if (outcome.row == NULL)
			release_rows(connection);
	}
	return connection->rows == NULL && !mysql_more_results(connection->mysql);
}

/*
 * Waits briefly for the statement of kluster_execute_later(), normally a batch that takes some milliseconds.
 */
static bool
ends_soon(KlusterConnection *connection, StepOutcome *outcome)
{
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), MILLISECONDS_TO_END);

	return !connection->sending && suspended_step(connection) == STEP_QUERY &&
		   ends_within(connection, STEP_QUERY, outcome, until);
}

/* Reads the rest of the reply; closes the connection after the timeout. */
static void
finish_reply(KlusterConnection *connection, TimestampTz until)
{
	StepOutcome outcome = {connection->query_failed, NULL};
	Step step = suspended_step(connection);
	/* The next row was not requested yet. */
	bool between_rows = step == STEP_FETCH && connection->waits == 0;

	if (connection->running != NULL)
	{
		kluster_abandon_lookup(connection, until);
		return;
	}
	if (!finish_step(connection, step, &outcome, until))
		kluster_drop(connection);
	else if (step == STEP_FETCH && outcome.row == NULL && !between_rows)
		release_rows(connection);
	else if (step != STEP_FETCH)
		advance_to_rows(connection, &outcome, until);
	if (connection->mysql != NULL && !skip_reply(connection, until) && connection->in_reply)
		kluster_drop(connection);
}

static void
settle_reply(KlusterConnection *connection, TimestampTz until)
{
	StepOutcome outcome = {connection->query_failed, NULL};

	if (connection->mysql == NULL || !connection->in_reply)
		return;
	connection->stream = NULL;
	if (connection->later != NULL && ends_soon(connection, &outcome))
	{
		if (advance_to_rows(connection, &outcome, until))
			(void) skip_reply(connection, until);
		return;
	}
	if (connection->rows != NULL && skip_few_rows(connection))
	{
		connection->in_reply = false;
		return;
	}
	if (until == 0)
		until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), 5000);
	if (!connection->active || connection->sending || kluster_has_moved(connection) ||
		!stop_statement(connection, until))
	{
		kluster_drop(connection);
		return;
	}
	finish_reply(connection, until);
}

bool
kluster_outlives(KlusterConnection *connection, int level)
{
	if (!connection->in_reply || connection->reply_level >= level)
		return false;
	return connection->later != NULL || (connection->stream != NULL && !connection->stream->busy);
}

void
kluster_settle(KlusterConnection *connection, TimestampTz until)
{
	settle_reply(connection, until);
	kluster_forget_later(connection);
	kluster_blame(connection, NULL);
}
