/*
 * statement.c: executes statements on a connection that may still be busy with an earlier one.
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/memutils.h"

#include "base/assertion.h"
#include "remote/connections/connect.h"
#include "remote/connections/failure.h"
#include "remote/connections/footprint.h"
#include "remote/connections/level.h"
#include "remote/connections/settle.h"
#include "remote/connections/wire.h"
#include "remote/statements/branch.h"
#include "remote/statements/meter.h"
#include "remote/statements/repetition.h"
#include "remote/statements/result.h"
#include "remote/statements/session_rows.h"
#include "remote/statements/statement.h"

static char *
with_preamble(KlusterConnection *connection, const char *sql, const char *effect)
{
	char *text = kluster_with_preamble(connection, sql, kluster_writing_level());

	kluster_note_statement(connection, effect);
	return text;
}

static void
end_reply(KlusterConnection *connection)
{
	if (connection->later != NULL)
		kluster_await(connection);
	else if (connection->stream != NULL)
		kluster_store_aside(connection->stream);
	else
		kluster_settle_reply(connection, 0);
}

static void
require_open(KlusterConnection *connection)
{
	/* Without a remote transaction, a new connection can be used instead. */
	if (connection->mysql == NULL && !connection->begun)
		kluster_make_ready(connection);
	if (connection->mysql == NULL)
		kluster_lost(connection);
}

static void
make_free(KlusterConnection *connection)
{
	if (connection->in_reply)
	{
		end_reply(connection);
		require_open(connection);
	}
	kluster_meter_statement(connection);
	require_open(connection);
	kluster_note_session_statement(connection);
	require_open(connection);
}

bool
kluster_execute_as(KlusterConnection *connection, const char *sql, const char *effect, uint64 *affected,
				   bool (*is_expected)(KlusterConnection *))
{
	bool first = !connection->begun || connection->is_empty;
	TimestampTz since = 0;
	char *text;

	make_free(connection);
	text = with_preamble(connection, sql, effect);
	while (!kluster_try_execute(connection, text, 0))
	{
		if (is_expected != NULL && is_expected(connection))
			return false;
		if (!kluster_prepare_repetition(connection, first, &since))
			kluster_fail(connection, sql);
		pfree(text);
		text = with_preamble(connection, sql, effect);
	}
	kluster_note_answer(connection);
	if (affected != NULL)
		*affected = (uint64) mysql_affected_rows(connection->mysql);
	pfree(text);
	return true;
}

bool
kluster_execute_unless(KlusterConnection *connection, const char *sql, uint64 *affected,
					   bool (*is_expected)(KlusterConnection *))
{
	return kluster_execute_as(connection, sql, sql, affected, is_expected);
}

bool
kluster_is_lock_refused(KlusterConnection *connection)
{
	return kluster_error_code(connection) == KLUSTER_ER_LOCK_NOWAIT;
}

bool
kluster_execute_and_ask(KlusterConnection *connection, const char *sql, const char *effect, const char *query,
						uint64 *affected, bool (*is_expected)(KlusterConnection *))
{
	if (!kluster_execute_as(connection, psprintf("%s; %s", sql, query), effect, NULL, is_expected))
		return false;
	kluster_note_used_tables(connection, query);
	*affected = connection->affected;
	return true;
}

void
kluster_execute(KlusterConnection *connection, const char *sql, uint64 *affected)
{
	(void) kluster_execute_unless(connection, sql, affected, NULL);
}

void
kluster_execute_later(KlusterConnection *connection, const char *sql)
{
	MemoryContext caller;

	KLUSTER_ASSERT(connection->active && connection->written);
	if (!connection->begun)
	{
		kluster_execute(connection, sql, NULL);
		kluster_blame(connection, NULL);
		return;
	}
	make_free(connection);
	KLUSTER_ASSERT(connection->later == NULL);
	caller = MemoryContextSwitchTo(TopMemoryContext);
	connection->later = with_preamble(connection, sql, sql);
	MemoryContextSwitchTo(caller);
	kluster_send(connection, connection->later, 0);
}

/*
 * Keeps an error for the subtransaction to which the statement belongs, because an inner one could catch it.
 */
static void
keep_failure(KlusterConnection *connection, int level)
{
	MemoryContext caller = MemoryContextSwitchTo(TopMemoryContext);

	kluster_forget_failure(connection);
	connection->failure = CopyErrorData();
	connection->failure_level = level;
	MemoryContextSwitchTo(caller);
}

void
kluster_await(KlusterConnection *connection)
{
	int level = connection->reply_level;
	char *sql;

	if (connection->later == NULL)
		return;
	if (kluster_receive(connection, 0))
	{
		kluster_note_answer(connection);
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
		/* The error may have taken further queries. */
		if (level < GetCurrentTransactionNestLevel())
			keep_failure(connection, level);
		PG_RE_THROW();
	}
	PG_END_TRY();
}

KlusterResult *
kluster_query_start_as(KlusterConnection *connection, const char *sql, int level, bool is_question)
{
	make_free(connection);
	return kluster_start_result(connection, sql, level, is_question);
}

KlusterResult *
kluster_query_start(KlusterConnection *connection, const char *sql, int level)
{
	return kluster_query_start_as(connection, sql, level, false);
}

KlusterResult *
kluster_query(KlusterConnection *connection, const char *sql)
{
	KlusterResult *result = kluster_query_start(connection, sql, kluster_writing_level());

	(void) kluster_columns(result);
	return result;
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
