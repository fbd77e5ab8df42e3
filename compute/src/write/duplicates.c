/* duplicates.c: compares the uncommitted rows with those that the transaction sees. */
#include "postgres.h"

#include "access/xact.h"
#include "tcop/pquery.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "read/locking/key_wait.h"
#include "read/row_digest.h"
#include "read/snapshot_rows.h"
#include "remote/connection.h"
#include "remote/transactions/isolation.h"
#include "table/mirrors.h"
#include "write/arbiter.h"
#include "write/duplicates.h"

/* After so many writers in a row, a row that keeps its keys counts as existing. */
#define MOST_WAITS 3

#define CASE_BRANCHES 64

typedef struct Search
{
	KlusterRowLocker *locker;
	const KlusterArbiter *arbiter;
	bool is_last_work; /* of its transaction */
	List *keys;		   /* different values, or WHERE clauses if the arbiter has no list of columns */
	bool *exists;	   /* for each of them */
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
compare_views(const Search *search, const char *sql, bool is_last)
{
	uint32 shard = search->locker->shard;
	KlusterFoundRow *seen = read_rows(search, kluster_connection(shard, KLUSTER_READ), sql);
	KlusterFoundRow *newest = NULL;
	List *written = NIL;

	/* Otherwise the INSERT waits for an uncommitted row, and its lock ends right afterwards. */
	if (seen != NULL || !search->is_last_work)
		newest = read_rows(search, kluster_ddl_connection(shard),
						   psprintf("SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; %s", sql));
	for (int i = 0; i < list_length(search->keys); i++)
	{
		bool is_seen = seen != NULL && seen[i].key != NULL;
		bool is_there = newest != NULL && newest[i].key != NULL;

		search->exists[i] = is_seen && is_there && seen[i].birth == newest[i].birth &&
							(is_last || seen[i].version == newest[i].version);
		if (!search->exists[i] && (is_seen || is_there))
			written = lappend(written, is_there ? &newest[i] : &seen[i]);
	}
	return written;
}

/* Returns its position. */
static int
add_key(Search *search, HTAB *known, const StringInfoData *key)
{
	int position = 0;

	if (kluster_note(known, key->data, key->len))
	{
		search->keys = lappend(search->keys, pstrdup(key->data));
		return list_length(search->keys) - 1;
	}
	while (strcmp(list_nth(search->keys, position), key->data) != 0)
		position++;
	return position;
}

static void
find_by(KlusterModify *modify, KlusterArbiter *arbiter, TupleTableSlot **rows, int count, bool *exists)
{
	Search search = {kluster_row_locker(RelationGetRelid(modify->relation),
										kluster_identifier(modify->table->table), LCS_FORSHARE),
					 arbiter};
	int *positions = palloc(sizeof(int) * count);
	HTAB *known = kluster_make_digests();
	bool has_found = false;
	const char *sql;

	for (int i = 0; i < count; i++)
		positions[i] =
			exists[i] || !kluster_make_key(modify, arbiter, rows[i])
				? -1
				: add_key(&search, known, arbiter->columns == NULL ? &arbiter->key : &arbiter->values);
	if (search.keys == NIL)
		return;
	search.exists = palloc(sizeof(bool) * list_length(search.keys));
	search.is_last_work = !IsTransactionBlock() && ActivePortal != NULL &&
						  modify->estate->es_sourceText == ActivePortal->sourceText;
	sql = text_of(&search);

	if (kluster_uses_snapshots())
		kluster_require_table_in_snapshot(search.locker->relid, search.locker->shard);
	for (int waits = 0;; waits++)
	{
		const List *written = compare_views(&search, sql, waits == MOST_WAITS);

		/* With a snapshot, rows that still differ are a conflict, which the INSERT reports. */
		if (written == NIL || waits == (kluster_uses_snapshots() ? 1 : MOST_WAITS))
			break;
		kluster_await_writers(search.locker, written);
	}
	for (int i = 0; i < count; i++)
		if (positions[i] >= 0 && search.exists[positions[i]])
			exists[i] = has_found = true;
	if (has_found && kluster_uses_snapshots())
		kluster_before_read(&(KlusterRead){search.locker->shard, sql, search.locker->relid, true});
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
