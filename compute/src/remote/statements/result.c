/*
 * result.c: reads the rows of a query from its connection, or from a local store if the connection was needed meanwhile.
 */
#include "postgres.h"

#include <mysqld_error.h>

#include "access/tupdesc.h"
#include "catalog/pg_type.h"
#include "executor/tuptable.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/resowner.h"
#include "utils/tuplestore.h"

#include "base/assertion.h"
#include "base/caught.h"
#include "remote/connections/connect.h"
#include "remote/connections/deadlock.h"
#include "remote/connections/failure.h"
#include "remote/connections/fence.h"
#include "remote/connections/footprint.h"
#include "remote/connections/wait.h"
#include "remote/connections/wire.h"
#include "remote/replicas/resumption.h"
#include "remote/statements/branch.h"
#include "remote/statements/repetition.h"
#include "remote/statements/result.h"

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
	bool started; /* the server answered: columns are known */
	bool ended;
	bool is_question;
	bool is_refused;
	bool is_series; /* the rows of all its statements count, not only those of the first */
	bool busy;		/* its rows are being read: an error meanwhile means that the others are lost */
	int level;		/* nesting level of the subtransaction that reads them */

	KlusterResumption resumption; /* only on a connection for replicas */

	/* What its reader holds of the last received row. The bytes are in the connection's buffer until keep_last_row(). */
	char **last_values;
	unsigned long *last_lengths;
	bool has_last_row;

	/* Rows that are stored locally. */
	Tuplestorestate *store;
	TupleTableSlot *slot;
	ErrorData *error; /* that follows them; NULL: none */
	char **values;
	unsigned long *lengths;

	/* Of one that is divided. */
	KlusterResult **shares; /* NULL for those that are closed */
	int parts;
	int open_shares;
	int reached; /* the part of the last row; `parts` at the end */

	/* Of a share. Its store has the rows that others have met on their way. */
	KlusterResult *whole;
	int part;
	uint64 passed_rows; /* that are still in the store */
};

/* In kB, like work_mem. */
#define LEAST_STORE 64

/* Results that have a local store. Each further one gets half as much memory, because a query can have one for each partition. */
static int stores = 0;

/* Called when the memory of a result is released: its rows will not be read. */
static void
forget_result(void *argument)
{
	KlusterResult *result = argument;

	if (result->connection->stream == result)
		result->connection->stream = NULL;
	if (result->whole != NULL)
		result->whole->shares[result->part] = NULL;
	for (int i = 0; i < result->parts; i++)
		if (result->shares[i] != NULL)
			result->shares[i]->whole = NULL;
	if (result->slot != NULL)
	{
		ExecDropSingleTupleTableSlot(result->slot);
		stores--;
	}
	result->slot = NULL;
}

static void
send_query(KlusterResult *result)
{
	KlusterConnection *connection = result->connection;
	MemoryContext caller = MemoryContextSwitchTo(result->context);
	bool was_busy = result->busy;

	result->text = kluster_with_preamble(connection, result->sql, result->level);
	kluster_note_statement(connection, result->sql);
	MemoryContextSwitchTo(caller);
	result->resumption.read = (KlusterRowSum){0, 0};
	connection->stream = result;
	result->busy = true;
	kluster_send(connection, result->text, 0);
	result->busy = was_busy;
	connection->reply_level = result->level;
}

static KlusterResult *
new_result(KlusterConnection *connection)
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "kluster result", ALLOCSET_SMALL_SIZES);
	KlusterResult *result = MemoryContextAllocZero(context, sizeof(KlusterResult));

	result->connection = connection;
	result->context = context;
	result->owner = CurrentResourceOwner;
	result->forget.func = forget_result;
	result->forget.arg = result;
	MemoryContextRegisterResetCallback(context, &result->forget);
	return result;
}

KlusterResult *
kluster_start_result(KlusterConnection *connection, const char *sql, int level, bool is_question)
{
	KlusterResult *result = new_result(connection);

	KLUSTER_ASSERT(!connection->in_reply);
	result->first = kluster_serves_client(connection) && !connection->begun;
	result->sql = MemoryContextStrdup(result->context, sql);
	result->level = level;
	result->is_question = is_question;
	send_query(result);
	/*
	 * A rollback to an earlier savepoint is possible only when no rows are being received, so they are stored
	 * locally.
	 */
	if (connection->depth > level)
		kluster_store_aside(result);
	return result;
}

/* After an error, which can come before or after the columns. */
static bool
ends_as_refused(KlusterResult *result)
{
	if (!result->is_question || kluster_error_code(result->connection) != KLUSTER_ER_LOCK_NOWAIT)
		return false;
	result->started = result->ended = result->is_refused = true;
	kluster_release_rows(result->connection);
	result->connection->in_reply = false;
	return true;
}

bool
kluster_is_refused(const KlusterResult *result)
{
	return result->is_refused;
}

/* Reads the columns when the answer has arrived. Returns false if the statement had to be sent again. */
static bool
begin_rows(KlusterResult *result, KlusterOutcome *outcome)
{
	KlusterConnection *connection = result->connection;

	if (!kluster_advance_to_rows(connection, outcome, 0))
	{
		if (ends_as_refused(result))
			return true;
		if (!kluster_prepare_repetition(connection, result->first, &result->since))
			kluster_fail(connection, result->sql);
		send_query(result);
		return false;
	}
	/* Asked again, because this process may have been frozen since it chose the replica. */
	if (connection->replica != 0 && !kluster_knows_definitions())
	{
		kluster_leave_replica(connection, "this compute node may lack DDL of the cluster");
		kluster_make_ready(connection);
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
	kluster_release_rows(connection);
	if (!kluster_skip_reply(connection, 0))
		kluster_fail(connection, result->sql);
	/* They can have the keys of a join, and the results of all partitions stay until their query ends. */
	pfree(result->text);
	pfree(result->sql);
	result->text = result->sql = NULL;
}

/* After the last row of a statement: returns false if the series has no other. */
static bool
begin_next_rows(KlusterResult *result)
{
	KlusterConnection *connection = result->connection;
	KlusterOutcome outcome = {0, NULL};

	if (!result->is_series || !mysql_more_results(connection->mysql))
		return false;
	kluster_free_rows(connection);
	connection->in_next = true;
	kluster_start_step(connection, KLUSTER_STEP_NEXT, &outcome);
	if (!kluster_finish_step(connection, KLUSTER_STEP_NEXT, &outcome, 0) ||
		!kluster_advance_to_rows(connection, &outcome, 0))
		kluster_fail(connection, result->sql);
	return connection->rows != NULL;
}

static bool
start_reading(KlusterResult *result, bool wait)
{
	while (!result->started)
	{
		KlusterOutcome outcome = {result->connection->query_failed, NULL};

		if (result->connection->mysql == NULL ||
			!(wait ? kluster_finish_step(result->connection, KLUSTER_STEP_QUERY, &outcome, 0)
				   : kluster_poll_step(result->connection, KLUSTER_STEP_QUERY, &outcome)))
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
	if (!found && result->error != NULL)
		ReThrowError(result->error);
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

/* Once the columns have come: can the statement be sent again? After a failure of a replica it can even if it has delivered rows. */
static bool
can_repeat(KlusterResult *result)
{
	return (result->connection->replica != 0 || (result->is_question && result->first)) &&
		   kluster_prepare_repetition(result->connection, true, &result->since);
}

static KlusterFetch read_row(KlusterResult *result, bool wait, char ***values, unsigned long **lengths);

static KlusterFetch
read_again(KlusterResult *result, bool wait, char ***values, unsigned long **lengths)
{
	result->started = false;
	send_query(result);
	return read_row(result, wait, values, lengths);
}

static KlusterFetch
read_row(KlusterResult *result, bool wait, char ***values, unsigned long **lengths)
{
	KlusterConnection *connection = result->connection;
	KlusterOutcome outcome = {0, NULL};

	if (result->store != NULL)
		return fetch_stored(result, values, lengths);
	if (result->ended)
		return KLUSTER_END;
	if ((result->started || connection->mysql != NULL) && connection->stream != result)
	{
		if (connection->mysql != NULL || !can_repeat(result))
			kluster_lost(connection);
		return read_again(result, wait, values, lengths);
	}
	if (!start_reading(result, wait))
		return KLUSTER_LATER;
	if (result->ended)
		return KLUSTER_END;
	if (connection->waits == 0)
		kluster_start_step(connection, KLUSTER_STEP_FETCH, &outcome);
	if (!(wait ? kluster_finish_step(connection, KLUSTER_STEP_FETCH, &outcome, 0)
			   : kluster_poll_step(connection, KLUSTER_STEP_FETCH, &outcome)))
	{
		if (connection->mysql != NULL)
			return KLUSTER_LATER;
		if (!can_repeat(result))
			kluster_lost(connection);
		return read_again(result, wait, values, lengths);
	}
	if (outcome.row == NULL)
	{
		if (mysql_errno(connection->mysql) != 0)
		{
			if (ends_as_refused(result))
				return KLUSTER_END;
			if (result->is_question)
			{
				kluster_release_rows(connection);
				connection->in_reply = false;
			}
			if (!can_repeat(result))
				kluster_fail(connection, result->sql);
			return read_again(result, wait, values, lengths);
		}
		if (begin_next_rows(result))
			return read_row(result, wait, values, lengths);
		end_rows(result);
		return KLUSTER_END;
	}
	connection->reading.received++;
	*values = outcome.row;
	*lengths = mysql_fetch_lengths(connection->rows);
	return KLUSTER_ROW;
}

static KlusterFetch
fetch(KlusterResult *result, bool wait, char ***values, unsigned long **lengths)
{
	KlusterFetch fetched;

	if (likely(result->connection->key.purpose != KLUSTER_REPLICA) || result->store != NULL)
		return read_row(result, wait, values, lengths);
	while ((fetched = read_row(result, wait, values, lengths)) == KLUSTER_ROW &&
		   !kluster_is_new_row(&result->resumption, result->columns, *values, *lengths))
		CHECK_FOR_INTERRUPTS();
	if (fetched == KLUSTER_END)
		kluster_end_resumption(&result->resumption);
	return fetched;
}

/* Gives the reader arrays that outlive the reply, because a user's function that it calls for the row may need the connection. */
static KlusterFetch
deliver(KlusterResult *result, bool wait, char ***values, unsigned long **lengths)
{
	KlusterFetch fetched;

	result->busy = true;
	result->has_last_row = false;
	fetched = fetch(result, wait, values, lengths);
	result->busy = false;
	if (fetched != KLUSTER_ROW || result->store != NULL)
		return fetched;
	if (result->last_values == NULL)
	{
		result->last_values = MemoryContextAlloc(result->context, sizeof(char *) * result->columns);
		result->last_lengths = MemoryContextAlloc(result->context, sizeof(unsigned long) * result->columns);
	}
	*values = memcpy(result->last_values, *values, sizeof(char *) * result->columns);
	*lengths = memcpy(result->last_lengths, *lengths, sizeof(unsigned long) * result->columns);
	result->has_last_row = true;
	return KLUSTER_ROW;
}

static void
keep_last_row(KlusterResult *result)
{
	for (int i = 0; result->has_last_row && i < result->columns; i++)
		if (result->last_values[i] != NULL)
			result->last_values[i] = memcpy(MemoryContextAlloc(result->context, result->last_lengths[i] + 1),
											result->last_values[i], result->last_lengths[i] + 1);
	result->has_last_row = false;
}

void
kluster_read_as_series(KlusterResult *result)
{
	result->is_series = true;
}

void
kluster_divide_result(KlusterResult *whole, int parts)
{
	whole->shares = MemoryContextAllocZero(whole->context, sizeof(KlusterResult *) * parts);
	whole->parts = parts;
	if (whole->connection->stream == whole && strlen(whole->text) == strlen(whole->sql))
		whole->connection->answers_soon = true;
}

KlusterResult *
kluster_share_of(KlusterResult *whole, int part)
{
	KlusterResult *share = new_result(whole->connection);

	KLUSTER_ASSERT(part < whole->parts && whole->shares[part] == NULL);
	share->whole = whole;
	share->part = part;
	whole->shares[part] = share;
	whole->open_shares++;
	return share;
}

static void pass_row(KlusterResult *share, char **values, unsigned long *lengths);

static bool
receive_share(const KlusterResult *share, char ***values, unsigned long **lengths)
{
	KlusterResult *whole = share->whole;

	while (whole->reached <= share->part)
	{
		int part = kluster_fetch(whole, values, lengths) ? atoi((*values)[whole->columns - 1]) : whole->parts;

		KLUSTER_ASSERT(part >= whole->reached && part <= whole->parts);
		whole->reached = part;
		if (part == share->part)
			return true;
		if (part < whole->parts && whole->shares[part] != NULL)
			pass_row(whole->shares[part], *values, *lengths);
	}
	return false;
}

static bool
fetch_share(KlusterResult *share, char ***values, unsigned long **lengths)
{
	if (share->passed_rows == 0)
		return receive_share(share, values, lengths);
	share->passed_rows--;
	return fetch_stored(share, values, lengths) == KLUSTER_ROW;
}

uint64
kluster_store_and_count(KlusterResult *result)
{
	char **values;
	unsigned long *lengths;

	if (result->whole == NULL)
	{
		if (result->store == NULL)
			kluster_store_aside(result);
		return (uint64) tuplestore_tuple_count(result->store);
	}
	while (receive_share(result, &values, &lengths))
		pass_row(result, values, lengths);
	return result->passed_rows;
}

int
kluster_columns(KlusterResult *result)
{
	if (result->whole != NULL)
		return kluster_columns(result->whole) - 1;
	result->busy = true;
	start_reading(result, true);
	result->busy = false;
	return result->columns;
}

bool
kluster_fetch(KlusterResult *result, char ***values, unsigned long **lengths)
{
	if (result->whole != NULL)
		return fetch_share(result, values, lengths);
	return deliver(result, true, values, lengths) == KLUSTER_ROW;
}

KlusterFetch
kluster_try_fetch(KlusterResult *result, char ***values, unsigned long **lengths)
{
	KLUSTER_ASSERT(result->whole == NULL);
	return deliver(result, false, values, lengths);
}

bool
kluster_is_receiving(const KlusterResult *result)
{
	return result->connection->stream == (result->whole != NULL ? result->whole : result);
}

bool
kluster_is_series(const KlusterResult *result)
{
	return result->is_series;
}

bool
kluster_is_result_in(const KlusterResult *result, MemoryContext context)
{
	for (MemoryContext each = result->context; each != NULL; each = MemoryContextGetParent(each))
		if (each == context)
			return true;
	return false;
}

pgsocket
kluster_result_socket(KlusterResult *result)
{
	if (result->store != NULL || result->ended || result->whole != NULL || result->connection->mysql == NULL)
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
	else if (!kluster_check_deadlock(result->connection))
		kluster_drop(result->connection);
}

void
kluster_close(KlusterResult *result)
{
	if (result->whole != NULL && --result->whole->open_shares == 0)
		kluster_close(result->whole);
	/* Its file on disk belongs to the transaction, whose end would report it as missing. */
	if (result->store != NULL)
		tuplestore_end(result->store);
	/* The next statement on the connection discards the remaining rows. */
	MemoryContextDelete(result->context);
}

/* Creates the local store: columns of bytes, each with a zero byte at its end. */
static Tuplestorestate *
make_store(KlusterResult *result)
{
	TupleDesc columns = CreateTemplateTupleDesc(result->columns);
	ResourceOwner caller = CurrentResourceOwner;
	int kilobytes = Max(work_mem >> Min(stores + 1, 30), LEAST_STORE);
	Tuplestorestate *store;

	for (int i = 0; i < result->columns; i++)
		TupleDescInitEntry(columns, (AttrNumber) (i + 1), NULL, BYTEAOID, -1, 0);
	result->slot = MakeSingleTupleTableSlot(columns, &TTSOpsMinimalTuple);
	stores++;
	result->values = palloc0(sizeof(char *) * (result->columns + 1));
	result->lengths = palloc0(sizeof(unsigned long) * (result->columns + 1));
	CurrentResourceOwner = result->owner;
	store = tuplestore_begin_heap(false, false, kilobytes);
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
pass_row(KlusterResult *share, char **values, unsigned long *lengths)
{
	MemoryContext caller = MemoryContextSwitchTo(share->context);
	MemoryContext scratch = AllocSetContextCreate(share->context, "kluster row", ALLOCSET_DEFAULT_SIZES);

	share->columns = share->whole->columns - 1;
	if (share->store == NULL)
		share->store = make_store(share);
	store_row(share, share->store, scratch, values, lengths);
	share->passed_rows++;
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(scratch);
}

/* The error about a value belongs to the reader, who may never come to that row. Such a statement changes nothing in its transaction. */
static void
store_rows(KlusterResult *result, Tuplestorestate *store, MemoryContext scratch)
{
	uint32 held = InterruptHoldoffCount;

	PG_TRY();
	{
		char **row;
		unsigned long *lengths;

		while (fetch(result, true, &row, &lengths) == KLUSTER_ROW)
			store_row(result, store, scratch, row, lengths);
	}
	PG_CATCH();
	{
		unsigned int code = kluster_error_code(result->connection);

		if (code != ER_DATA_OUT_OF_RANGE && code != ER_SUBQUERY_NO_1_ROW)
			PG_RE_THROW();
		MemoryContextSwitchTo(result->context);
		result->error = CopyErrorData();
		kluster_dismiss_error(held);
		kluster_release_rows(result->connection);
		result->connection->in_reply = false;
	}
	PG_END_TRY();
}

void
kluster_store_aside(KlusterResult *result)
{
	MemoryContext caller = MemoryContextSwitchTo(result->context);
	MemoryContext scratch = AllocSetContextCreate(result->context, "kluster row", ALLOCSET_DEFAULT_SIZES);
	Tuplestorestate *store;

	keep_last_row(result);
	result->busy = true;
	start_reading(result, true);
	store = make_store(result);
	store_rows(result, store, scratch);
	result->store = store;
	result->busy = false;
	MemoryContextDelete(scratch);
	MemoryContextSwitchTo(caller);
}

void
kluster_keep_rows(KlusterConnection *connection)
{
	if (connection->in_reply && connection->later == NULL && connection->stream != NULL)
		kluster_store_aside(connection->stream);
}

typedef struct Reader
{
	ResourceOwner owner;
	int level;
} Reader;

static void
keep_inner_rows(KlusterConnection *connection, void *argument)
{
	const Reader *reader = argument;
	const KlusterResult *result = connection->stream;

	if (result != NULL && result->owner == reader->owner && connection->reply_level > reader->level)
		kluster_keep_rows(connection);
}

void
kluster_keep_rows_above(ResourceOwner owner, int level)
{
	kluster_each_connection(keep_inner_rows, &(Reader){owner, level});
}

bool
kluster_outlives(KlusterConnection *connection, int level)
{
	if (!connection->in_reply || connection->reply_level >= level)
		return false;
	return connection->later != NULL || (connection->stream != NULL && !connection->stream->busy);
}
