/*
 * journal.c: records the inserts of a transaction on a shard, to repeat them after a deadlock.
 *
 * Assume that two sessions each insert a row, and then both change the row that the new rows refer to. In
 * MySQL they wait for each other, because its foreign keys lock the referenced row against every change;
 * PostgreSQL's only lock it against a change of the key. MySQL rolls back one of them. If this transaction
 * has only inserted given rows on the shard, it does not matter whether they were inserted then or later: in
 * READ COMMITTED nothing else relied on its locks. So the inserts are repeated, followed by the failed
 * statement.
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/memutils.h"

#include "remote/statements/journal.h"

/* Maximum size of the journal in bytes; larger transactions are not repeated. */
#define MOST_BYTES (256 * 1024)

void
kluster_journal_close(KlusterConnection *connection)
{
	connection->only_inserts = false;
	connection->repeatable = false;
	if (connection->inserts.data != NULL)
		pfree(connection->inserts.data);
	connection->inserts.data = NULL;
	connection->inserts.len = 0;
}

static void
add(KlusterConnection *connection, const char *sql)
{
	MemoryContext caller;

	if (!connection->repeatable)
		return;
	if (strlen(sql) + connection->inserts.len > MOST_BYTES)
	{
		kluster_journal_close(connection);
		return;
	}
	caller = MemoryContextSwitchTo(TopMemoryContext);
	if (connection->inserts.data == NULL)
		initStringInfo(&connection->inserts);
	if (connection->inserts.len > 0)
		appendStringInfoString(&connection->inserts, "; ");
	appendStringInfoString(&connection->inserts, sql);
	MemoryContextSwitchTo(caller);
}

void
kluster_journal_access(KlusterConnection *connection, KlusterAccess access)
{
	if (IsolationUsesXactSnapshot())
	{
		kluster_journal_close(connection);
		return;
	}
	if (!connection->active)
	{
		kluster_journal_close(connection);
		connection->only_inserts = true;
	}
	if (access == KLUSTER_READ)
		return;
	connection->repeatable = connection->only_inserts;
	if (access != KLUSTER_INSERT)
		connection->only_inserts = false;
}

void
kluster_journal_savepoint(KlusterConnection *connection, const char *sql)
{
	add(connection, sql);
}

void
kluster_journal_insert(KlusterConnection *connection, const char *sql)
{
	add(connection, sql);
}
