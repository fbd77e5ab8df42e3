/*
 * read_set.c: keeps the queries of a transaction, and runs them again.
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "utils/memutils.h"

#include "base/caught.h"
#include "remote/connections/connect.h"
#include "remote/connections/failure.h"
#include "remote/connections/footprint.h"
#include "remote/connections/settle.h"
#include "remote/statements/branch.h"
#include "remote/transactions/commit_turn.h"
#include "remote/transactions/locking_text.h"
#include "remote/transactions/read_set.h"

/* Size of all queries and lists from which the set counts as large. */
#define MOST_BYTES (1024 * 1024)

typedef struct Entry
{
	KlusterRead read;
	KlusterRowSum in_snapshot;
	List *lists;  /* a KlusterRowList for each table; NIL: the query itself is compared */
	uint64 epoch; /* of the lists. After a rollback to a savepoint, the same query can see other rows */
} Entry;

/* In the memory of the transaction. */
static List *entries = NIL;
static Size bytes = 0;

KlusterRowList *(*kluster_row_lister)(const KlusterRead *read, Oid relid) = NULL;
bool (*kluster_row_list_checker)(const KlusterRowList *list) = NULL;

bool
kluster_add_read(const KlusterRead *read)
{
	const Entry *last = entries == NIL ? NULL : llast(entries);
	MemoryContext caller;
	Entry *entry;

	if (last != NULL && last->read.shard == read->shard && strcmp(last->read.sql, read->sql) == 0 &&
		(last->lists == NIL || last->epoch == kluster_branch_epoch))
		return true;
	caller = MemoryContextSwitchTo(TopTransactionContext);
	entry = palloc0(sizeof(Entry));
	entry->read = *read;
	entry->read.sql = pstrdup(read->sql);
	entry->read.joined = OidIsValid(read->relid) ? list_make1_oid(read->relid) : list_copy(read->joined);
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

static KlusterConnection *
locking_connection(const Entry *entry)
{
	KlusterConnection *connection = kluster_reach(KLUSTER_DATA, entry->read.shard);

	kluster_activate(connection);
	connection->has_read_locks = true;
	return connection;
}

/* False if the transaction must give way. */
static bool
lock_rows(const Entry *entry, const char *sql, KlusterRowSum *newest)
{
	KlusterConnection *connection = locking_connection(entry);

	if (lock_at_once(connection, sql, newest))
		return true;
	if (is_awaited(connection))
		return false;
	*newest = sum_of(connection, kluster_locking_query(sql, " FOR SHARE"));
	return true;
}

/* False if the snapshot is gone. */
static bool
read_snapshot(Entry *entry)
{
	KlusterConnection *connection = kluster_cached_connection(KLUSTER_DATA, entry->read.shard);

	if (connection->has_snapshot && entry->lists == NIL)
		entry->in_snapshot = sum_of(connection, entry->read.sql);
	return connection->has_snapshot;
}

static KlusterProof
compare_sums(const Entry *entry, KlusterRowSum newest)
{
	return newest.count == entry->in_snapshot.count && newest.sum == entry->in_snapshot.sum
			   ? KLUSTER_PROVED
			   : KLUSTER_OUTDATED;
}

static KlusterProof
compare_lists(const Entry *entry, Oid relid)
{
	ListCell *cell;

	foreach(cell, entry->lists)
		if ((!OidIsValid(relid) || ((KlusterRowList *) lfirst(cell))->relid == relid) &&
			!kluster_row_list_checker(lfirst(cell)))
			return KLUSTER_OUTDATED;
	return KLUSTER_PROVED;
}

bool
kluster_are_lists_current(Oid relid, int newest)
{
	for (int i = Max(list_length(entries) - newest, 0); i < list_length(entries); i++)
		if (compare_lists(list_nth(entries, i), relid) != KLUSTER_PROVED)
			return false;
	return true;
}

static Size
size_of_list(const KlusterRowList *list)
{
	return sizeof(uint64) * list->count;
}

static void
free_lists(List *lists)
{
	ListCell *cell;

	foreach(cell, lists)
	{
		bytes -= size_of_list(lfirst(cell));
		pfree(((KlusterRowList *) lfirst(cell))->sql);
		pfree(((KlusterRowList *) lfirst(cell))->alias);
	}
	list_free_deep(lists);
}

/* False if a table has no list. */
static bool
make_lists(Entry *entry)
{
	MemoryContext caller = MemoryContextSwitchTo(TopTransactionContext);
	List *lists = NIL;
	const ListCell *cell;

	/* The text of a user leaves no stamps. */
	foreach(cell,
			kluster_footprint(kluster_cached_connection(KLUSTER_DATA, entry->read.shard))->unknown_level == 0
				? entry->read.joined
				: NIL)
	{
		KlusterRowList *list = kluster_row_lister(&entry->read, lfirst_oid(cell));

		if (list == NULL)
			break;
		lists = lappend(lists, list);
		bytes += size_of_list(list);
	}
	MemoryContextSwitchTo(caller);
	if (list_length(lists) == list_length(entry->read.joined))
		entry->lists = lists;
	else
		free_lists(lists);
	entry->epoch = kluster_branch_epoch;
	return entry->lists != NIL;
}

static KlusterProof
prove_with_locks(const Entry *entry)
{
	KlusterRowSum newest;
	ListCell *cell;

	if (entry->lists == NIL)
		return lock_rows(entry, entry->read.sql, &newest) ? compare_sums(entry, newest) : KLUSTER_GIVES_WAY;
	foreach(cell, entry->lists)
		if (!lock_rows(entry, ((KlusterRowList *) lfirst(cell))->sql, &newest))
			return KLUSTER_GIVES_WAY;
	return compare_lists(entry, InvalidOid);
}

static void
free_entry(Entry *entry)
{
	bytes -= strlen(entry->read.sql);
	free_lists(entry->lists);
	list_free(unconstify(List *, entry->read.joined));
	pfree(unconstify(char *, entry->read.sql));
	pfree(entry);
}

/* After a failure all reads stay, so that a transaction that catches the error cannot commit. */
KlusterProof
kluster_prove_reads(void (*between)(void))
{
	ListCell *cell;

	foreach(cell, entries)
		if (!read_snapshot(lfirst(cell)))
			return KLUSTER_OUTDATED;
	if (between != NULL)
		between();
	foreach(cell, entries)
	{
		KlusterProof proof = prove_with_locks(lfirst(cell));

		if (proof != KLUSTER_PROVED)
			return proof;
	}
	foreach(cell, entries)
		free_entry(lfirst(cell));
	list_free(entries);
	kluster_forget_reads();
	return KLUSTER_PROVED;
}

KlusterProof
kluster_preserve_reads(KlusterReadFilter filter, const void *argument)
{
	ListCell *cell;

	foreach(cell, entries)
	{
		Entry *entry = lfirst(cell);
		KlusterProof proof;

		if (entry->lists != NIL || !filter(&entry->read, argument))
			continue;
		if (bytes < MOST_BYTES && make_lists(entry))
			proof = compare_lists(entry, InvalidOid);
		else
			proof = read_snapshot(entry) ? prove_with_locks(entry) : KLUSTER_OUTDATED;
		if (proof != KLUSTER_PROVED)
			return proof;
		if (entry->lists != NIL)
			continue;
		entries = foreach_delete_current(entries, cell);
		free_entry(entry);
	}
	return KLUSTER_PROVED;
}

/* Its lists are still to be compared. Adds its shard to `alone` if their rows cannot be locked now. */
static KlusterProof
lock_for_commit(Entry *entry, List **alone)
{
	KlusterRowSum newest;
	ListCell *cell;

	if (!read_snapshot(entry))
		return KLUSTER_OUTDATED;
	if (entry->lists == NIL && lock_at_once(locking_connection(entry), entry->read.sql, &newest))
		return compare_sums(entry, newest);
	if (entry->lists == NIL && !make_lists(entry))
		return prove_with_locks(entry);
	foreach(cell, entry->lists)
		if (!list_member_oid(*alone, entry->read.shard) &&
			!lock_at_once(locking_connection(entry), ((KlusterRowList *) lfirst(cell))->sql, &newest))
			*alone = lappend_oid(*alone, entry->read.shard);
	return KLUSTER_PROVED;
}

KlusterProof
kluster_prove_for_commit(void)
{
	List *alone = NIL;
	ListCell *cell;

	foreach(cell, entries)
	{
		KlusterProof proof = lock_for_commit(lfirst(cell), &alone);

		if (proof != KLUSTER_PROVED)
			return proof;
	}
	kluster_take_commit_turns(alone);
	return kluster_are_lists_current(InvalidOid, list_length(entries)) ? KLUSTER_PROVED : KLUSTER_OUTDATED;
}

KlusterProof
kluster_prove_beside_writers(int newest)
{
	ListCell *cell;

	foreach(cell, entries)
	{
		Entry *entry = lfirst(cell);
		List *unlocked = NIL;
		KlusterProof proof;

		if (entry->lists != NIL && foreach_current_index(cell) < list_length(entries) - newest)
			continue;
		proof = lock_for_commit(entry, &unlocked);
		if (proof == KLUSTER_PROVED)
			proof = compare_lists(entry, InvalidOid);
		if (proof != KLUSTER_PROVED)
			return proof;
		if (unlocked != NIL)
			continue;
		entries = foreach_delete_current(entries, cell);
		free_entry(entry);
	}
	return KLUSTER_PROVED;
}
