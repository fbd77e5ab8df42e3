/*
 * read_set.c: keeps the queries of a transaction, and runs them again.
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "utils/memutils.h"

#include "base/caught.h"
#include "remote/connections/connect.h"
#include "remote/connections/failure.h"
#include "remote/connections/settle.h"
#include "remote/statements/branch.h"
#include "remote/transactions/locking_text.h"
#include "remote/transactions/read_set.h"

/* Size of all queries from which the set counts as large. */
#define MOST_BYTES (1024 * 1024)

typedef struct Entry
{
	KlusterRead read;
	KlusterRowSum in_snapshot;
} Entry;

/* In the memory of the transaction. */
static List *entries = NIL;
static Size bytes = 0;

bool
kluster_add_read(const KlusterRead *read)
{
	const Entry *last = entries == NIL ? NULL : llast(entries);
	MemoryContext caller;
	Entry *entry;

	if (last != NULL && last->read.shard == read->shard && strcmp(last->read.sql, read->sql) == 0)
		return true;
	caller = MemoryContextSwitchTo(TopTransactionContext);
	entry = palloc(sizeof(Entry));
	entry->read = *read;
	entry->read.sql = pstrdup(read->sql);
	entries = lappend(entries, entry);
	MemoryContextSwitchTo(caller);
	bytes += strlen(read->sql);
	return bytes < MOST_BYTES;
}

void
kluster_forget_reads(void)
{
	entries = NIL;
	bytes = 0;
}

void
kluster_add_to_sum(KlusterRowSum *rows, char **values, const unsigned long *lengths, int fields)
{
	uint64 digest = 0;

	/* Each field is the seed of the next one, so that values cannot change places between rows unnoticed. */
	for (int i = 0; i < fields; i++)
		digest = values[i] == NULL
					 ? hash_bytes_uint32_extended(i, digest)
					 : hash_bytes_extended((const unsigned char *) values[i], (int) lengths[i], digest + 1);
	rows->count++;
	rows->sum += digest;
}

static KlusterRowSum
sum_of(KlusterConnection *connection, const char *sql)
{
	KlusterRowSum rows = {0, 0};
	KlusterResult *result;
	char **values;
	unsigned long *lengths;

	if (connection->doomed || connection->mysql == NULL)
		kluster_lost(connection);
	result = kluster_query(connection, sql);
	while (kluster_fetch(result, &values, &lengths))
		kluster_add_to_sum(&rows, values, lengths, kluster_columns(result));
	kluster_close(result);
	return rows;
}

/* Returns false if another transaction has one of the rows. */
static bool
lock_at_once(KlusterConnection *connection, const char *sql, KlusterRowSum *rows)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "kluster proof", ALLOCSET_SMALL_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(context);
	volatile bool is_locked = false;

	PG_TRY();
	{
		*rows = sum_of(connection, kluster_locking_query(sql, " FOR SHARE NOWAIT"));
		is_locked = true;
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(caller);
		if (geterrcode() != ERRCODE_LOCK_NOT_AVAILABLE)
			PG_RE_THROW();
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(context);
	if (!is_locked)
		kluster_settle(connection, 0);
	return is_locked;
}

/*
 * Two transactions that have each read what the other changes would wait for each other, and InnoDB could end either. The
 * second one gives way instead, so that the first one to commit wins, as in PostgreSQL.
 */
static bool
is_awaited(KlusterConnection *connection)
{
	if (connection->mysql == NULL)
		kluster_lost(connection);
	return connection->has_changed &&
		   kluster_has_row(connection, "SELECT 1 FROM performance_schema.data_lock_waits"
									   " WHERE BLOCKING_THREAD_ID = PS_CURRENT_THREAD_ID() LIMIT 1");
}

static KlusterProof
prove(const Entry *entry)
{
	KlusterConnection *connection = kluster_reach(KLUSTER_DATA, entry->read.shard);
	KlusterRowSum newest;

	kluster_activate(connection);
	connection->has_read_locks = true;
	if (!lock_at_once(connection, entry->read.sql, &newest))
	{
		if (is_awaited(connection))
			return KLUSTER_GIVES_WAY;
		newest = sum_of(connection, kluster_locking_query(entry->read.sql, " FOR SHARE"));
	}
	return newest.count == entry->in_snapshot.count && newest.sum == entry->in_snapshot.sum
			   ? KLUSTER_PROVED
			   : KLUSTER_OUTDATED;
}

static bool
is_selected(const Entry *entry, KlusterReadFilter filter, const void *argument)
{
	return filter == NULL || filter(&entry->read, argument);
}

/* After a failure all reads stay, so that a transaction that catches the error cannot commit. */
KlusterProof
kluster_prove_reads(KlusterReadFilter filter, const void *argument, void (*between)(void))
{
	ListCell *cell;

	foreach(cell, entries)
	{
		Entry *entry = lfirst(cell);
		KlusterConnection *connection = kluster_cached_connection(KLUSTER_DATA, entry->read.shard);

		if (!is_selected(entry, filter, argument))
			continue;
		if (!connection->has_snapshot)
			return KLUSTER_OUTDATED;
		entry->in_snapshot = sum_of(connection, entry->read.sql);
	}
	if (between != NULL)
		between();
	foreach(cell, entries)
	{
		KlusterProof proof =
			is_selected(lfirst(cell), filter, argument) ? prove(lfirst(cell)) : KLUSTER_PROVED;

		if (proof != KLUSTER_PROVED)
			return proof;
	}
	foreach(cell, entries)
	{
		Entry *entry = lfirst(cell);

		if (!is_selected(entry, filter, argument))
			continue;
		entries = foreach_delete_current(entries, cell);
		bytes -= strlen(entry->read.sql);
		pfree(unconstify(char *, entry->read.sql));
		pfree(entry);
	}
	return KLUSTER_PROVED;
}
