/* duplicates.c: compares the uncommitted rows with those that the transaction sees. */
#include "postgres.h"

#include "access/xact.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "read/locking/key_wait.h"
#include "read/snapshot_rows.h"
#include "remote/connection.h"
#include "remote/transactions/isolation.h"
#include "table/mirrors.h"
#include "write/arbiter.h"
#include "write/duplicates.h"

/* After so many writers in a row, the row is taken as this transaction sees it. */
#define MOST_WAITS 10

#define CASE_BRANCHES 64

typedef struct Search
{
	KlusterRowLocker *locker;
	const KlusterArbiter *arbiter;
	List *positions; /* of the new rows that can have a duplicate ... */
	List *keys; /* ... and for each its values, or its WHERE clause if the arbiter has no list of columns */
} Search;

/* The shard tries the branches of a CASE one after the other, but searches a list by halves. */
static void
append_position(StringInfo sql, const Search *search, int first, int count)
{
	int half = count / 2;

	if (count > CASE_BRANCHES)
	{
		appendStringInfo(sql, "IF(%s, ",
						 kluster_has_values(search->arbiter->columns,
											list_truncate(list_copy_tail(search->keys, first), half)));
		append_position(sql, search, first, half);
		appendStringInfoString(sql, ", ");
		append_position(sql, search, first + half, count - half);
		appendStringInfoChar(sql, ')');
		return;
	}
	appendStringInfoString(sql, "CASE");
	for (int i = first; i < first + count; i++)
		appendStringInfo(sql, " WHEN (%s) = %s THEN %d", search->arbiter->columns,
						 (char *) list_nth(search->keys, i), i);
	appendStringInfoString(sql, " END");
}

/* Its rows have the number of the key behind their identity. */
static char *
text_of(const Search *search)
{
	const char *identity = kluster_identity_fields(search->locker);
	StringInfoData sql;

	initStringInfo(&sql);
	if (search->arbiter->columns == NULL)
		for (int i = 0; i < list_length(search->keys); i++)
			appendStringInfo(&sql, "%sSELECT %s, %d FROM %s%s", i == 0 ? "" : " UNION ALL ", identity, i,
							 search->arbiter->table, (char *) list_nth(search->keys, i));
	else
	{
		appendStringInfo(&sql, "SELECT %s, ", identity);
		append_position(&sql, search, 0, list_length(search->keys));
		appendStringInfo(&sql, " FROM %s WHERE %s", search->arbiter->table,
						 kluster_has_values(search->arbiter->columns, search->keys));
	}
	return sql.data;
}

/* One for each key, without a `key` of its own if there is no row. NULL if there is none at all. */
static KlusterFoundRow *
read_rows(const Search *search, KlusterConnection *connection, const char *sql)
{
	KlusterResult *result = kluster_query(connection, sql);
	KlusterFoundRow *rows = NULL;
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
	{
		const char *number = values[kluster_identity_width(search->locker)];

		if (rows == NULL)
			rows = palloc0(sizeof(KlusterFoundRow) * list_length(search->keys));
		if (number != NULL)
			rows[atoi(number)] = kluster_read_identity(search->locker, values, lengths);
	}
	kluster_close(result);
	return rows;
}

/* Returns the rows that others are writing, or have just written. */
static List *
compare_views(const Search *search, const char *sql, bool is_last, bool *exists)
{
	uint32 shard = search->locker->shard;
	KlusterFoundRow *newest =
		read_rows(search, kluster_ddl_connection(shard),
				  psprintf("SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; %s", sql));
	const KlusterFoundRow *seen =
		newest == NULL ? NULL : read_rows(search, kluster_connection(shard, KLUSTER_READ), sql);
	List *written = NIL;

	if (seen != NULL && kluster_uses_snapshots())
		kluster_before_read(&(KlusterRead){shard, sql, search->locker->relid, true});
	for (int i = 0; newest != NULL && i < list_length(search->keys); i++)
		if (seen != NULL && seen[i].key != NULL &&
			(is_last || (seen[i].version == newest[i].version && seen[i].birth == newest[i].birth)))
			exists[list_nth_int(search->positions, i)] = true;
		else if (newest[i].key != NULL)
			written = lappend(written, &newest[i]);
	return written;
}

static void
find_by(KlusterModify *modify, KlusterArbiter *arbiter, TupleTableSlot **rows, int count, bool *exists)
{
	Search search = {kluster_row_locker(RelationGetRelid(modify->relation),
										kluster_identifier(modify->table->table), LCS_FORSHARE),
					 arbiter};
	const char *sql;

	for (int i = 0; i < count; i++)
		if (!exists[i] && kluster_make_key(modify, arbiter, rows[i]))
		{
			search.positions = lappend_int(search.positions, i);
			search.keys = lappend(search.keys, pstrdup(arbiter->columns == NULL ? arbiter->key.data
																				: arbiter->values.data));
		}
	if (search.keys == NIL)
		return;
	sql = text_of(&search);
	kluster_await(kluster_connection(search.locker->shard, KLUSTER_READ));
	if (kluster_uses_snapshots())
		kluster_require_table_in_snapshot(search.locker->relid, search.locker->shard);
	for (int waits = 0;; waits++)
	{
		const List *written = compare_views(&search, sql, waits == MOST_WAITS, exists);

		/* With a snapshot, rows that still differ are a conflict, which the INSERT reports. */
		if (written == NIL || waits == (kluster_uses_snapshots() ? 1 : MOST_WAITS))
			return;
		kluster_await_writers(search.locker, written);
	}
}

void
kluster_find_duplicates(KlusterModify *modify, TupleTableSlot **rows, int count, bool *exists)
{
	MemoryContext context;
	MemoryContext caller;
	ListCell *cell;

	if (modify->compared == NIL || !modify->table->has_stamps)
		return;
	kluster_before_change(modify);
	kluster_require_snapshot(kluster_reading_shard(modify->table->shard));
	if (IsolationUsesXactSnapshot() && !kluster_uses_snapshots())
		return;
	context = AllocSetContextCreate(CurrentMemoryContext, "kluster duplicates", ALLOCSET_DEFAULT_SIZES);
	caller = MemoryContextSwitchTo(context);
	foreach(cell, modify->compared)
		find_by(modify, lfirst(cell), rows, count, exists);
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(context);
}
