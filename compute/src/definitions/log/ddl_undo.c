/*
 * ddl_undo.c: undoes or completes the work of an intent.
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "base/caught.h"
#include "remote/connection.h"
#include "base/ddl_settings.h"
#include "definitions/log/ddl_undo.h"
#include "base/quote.h"
#include "remote/connections/wait.h"
#include "remote/connections/wire.h"
#include "remote/statements/script.h"

/* MySQL errors: the object to drop does not exist. */
#define COLUMN_IS_GONE 1091
#define TABLE_IS_GONE 1146
#define DATABASE_IS_GONE 1008

/* The foreign key to add again was never dropped (ddl_swap.c). */
#define FOREIGN_KEY_EXISTS 1826

/* Between checks whether a killed session has ended. */
#define PAUSE_MICROSECONDS 20000L

bool
kluster_undoes_rows(const char *undo)
{
	return undo != NULL && strncmp(undo, KLUSTER_UNDO_ROWS, strlen(KLUSTER_UNDO_ROWS)) == 0;
}

/* Names that MySQL does not allow cannot exist, so they cause no error here. */
static void
append_name(StringInfo sql, const char *name)
{
	appendStringInfoString(sql, "CONVERT(");
	kluster_append_literal(sql, name, strlen(name));
	appendStringInfoString(sql, " USING utf8mb3)");
}

/* Was the statement executed that writes this mark? */
static bool
is_marked(const KlusterIntent *intent)
{
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfoString(&sql, "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = ");
	append_name(&sql, intent->guard_database);
	appendStringInfoString(&sql, " AND TABLE_NAME = ");
	append_name(&sql, intent->guard_table);
	appendStringInfoString(&sql, " AND TABLE_COMMENT = ");
	kluster_append_literal(&sql, intent->mark, strlen(intent->mark));
	return kluster_has_row(kluster_ddl_connection(intent->shard), sql.data);
}

/*
 * Foreign keys need no check, because an undo brings back the rows for which they held. Rows that were committed for good
 * (ddl_autocommit.h) may not fit the former columns, so MySQL converts their values in a session that has asked for this.
 */
static void
execute_bounded(uint32 shard, const char *sql, bool undoes)
{
	int options = KLUSTER_SCRIPT_CLEANUP | KLUSTER_SCRIPT_UNCHECKED;

	if (undoes && kluster_autocommit_before_ddl)
		options |= KLUSTER_SCRIPT_LENIENT;
	kluster_run_script(shard, sql, options | (kluster_undoes_rows(sql) ? KLUSTER_SCRIPT_WHOLE : 0));
}

/*
 * Runs `sql`, with a warning instead of an error. A missing object is no failure.
 *
 * Undoing is protected by the mark. Completing drops tables and databases in any order without foreign key
 * checks, because the catalogs have ensured that all of them are dropped.
 */
static bool
attempt(const KlusterIntent *intent, const char *sql, bool guarded)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;
	volatile bool done = true;

	PG_TRY();
	{
		/* The statement may have lost its client, and must not end after its undo. */
		if (guarded && !kluster_end_statement(intent))
			done = false;
		else if (!guarded || is_marked(intent))
			execute_bounded(intent->shard, sql, guarded);
	}
	PG_CATCH();
	{
		ErrorData *error;
		unsigned int code = 0;

		MemoryContextSwitchTo(caller);
		error = CopyErrorData();
		kluster_dismiss_error(held);
		/* Ends the transaction in which it has failed. */
		if (kluster_undoes_rows(sql))
			kluster_drop(kluster_cached_connection(KLUSTER_DDL, intent->shard));
		if (error->detail != NULL)
			(void) sscanf(error->detail, "MySQL error %u", &code);
		done = code == COLUMN_IS_GONE || code == TABLE_IS_GONE || code == DATABASE_IS_GONE ||
			   code == FOREIGN_KEY_EXISTS;
		if (!done)
			ereport(WARNING,
					(errmsg("%s; this is tried again with the next DDL statement: %s", error->message, sql)));
	}
	PG_END_TRY();
	return done;
}

/*
 * Kills sessions that execute a statement with the mark. This is possible because all compute nodes of a
 * cluster use the same account.
 */
static bool
kill_once(const KlusterIntent *intent)
{
	KlusterConnection *connection = kluster_ddl_connection(intent->shard);
	KlusterResult *result = kluster_query(connection, "SHOW FULL PROCESSLIST");
	char **values;
	unsigned long *lengths;
	uint64 session = 0;

	while (kluster_fetch(result, &values, &lengths))
		if (values[7] != NULL && strstr(values[7], intent->mark) != NULL)
			session = strtoull(values[0], NULL, 10);
	kluster_close(result);
	if (session == 0)
		return true;
	(void) kluster_try_execute(connection, psprintf("KILL " UINT64_FORMAT, session), kluster_cleanup_end());
	return false;
}

bool
kluster_end_statement(const KlusterIntent *intent)
{
	uint32 held = InterruptHoldoffCount;
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), kluster_ddl_lock_timeout * 1000L);
	MemoryContext caller = CurrentMemoryContext;
	volatile bool ended = intent->mark == NULL;

	PG_TRY();
	{
		while (!ended && GetCurrentTimestamp() < until)
		{
			ended = kill_once(intent);
			if (!ended)
				pg_usleep(PAUSE_MICROSECONDS);
			CHECK_FOR_INTERRUPTS();
		}
	}
	PG_CATCH();
	{
		if (ERRCODE_TO_CATEGORY(geterrcode()) != ERRCODE_CONNECTION_EXCEPTION)
			PG_RE_THROW();
		MemoryContextSwitchTo(caller);
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
	if (!ended)
		ereport(
			WARNING,
			(errmsg(
				"an interrupted DDL statement has not ended on shard %u; this is tried again with the next one",
				intent->shard)));
	return ended;
}

bool
kluster_take_back(const KlusterIntent *intent)
{
	return intent->undo == NULL || attempt(intent, intent->undo, true);
}

bool
kluster_finish(const KlusterIntent *intent)
{
	return intent->at_commit == NULL || attempt(intent, intent->at_commit, false);
}

/* What goes wrong here goes wrong again in kluster_finish(), which reports it. */
static void
try_scripts(const List *scripts)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;

	PG_TRY();
	{
		kluster_try_scripts(scripts, KLUSTER_SCRIPT_CLEANUP | KLUSTER_SCRIPT_UNCHECKED);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(caller);
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
}

List *
kluster_finish_together(const List *intents)
{
	List *scripts = NIL;
	List *finished = NIL;
	const ListCell *cell;
	const ListCell *script;

	foreach(cell, intents)
	{
		const KlusterIntent *intent = lfirst(cell);
		KlusterScript *own = palloc(sizeof(KlusterScript));

		*own = (KlusterScript){intent->shard, intent->at_commit};
		scripts = lappend(scripts, own);
	}
	if (list_length(scripts) > 1)
		try_scripts(scripts);
	forboth(cell, intents, script, scripts)
		if (((KlusterScript *) lfirst(script))->state == KLUSTER_SCRIPT_DONE)
			finished = lappend(finished, lfirst(cell));
	return finished;
}
