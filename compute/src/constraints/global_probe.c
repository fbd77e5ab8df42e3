/*
 * global_probe.c: asks the other partitions of a global key for values.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "storage/lmgr.h"

#include "base/assertion.h"
#include "base/catalog_cache.h"
#include "constraints/global_probe.h"
#include "constraints/key_text.h"
#include "remote/connections/footprint.h"
#include "remote/connections/state.h"
#include "remote/statements/statement.h"
#include "remote/transactions/term.h"
#include "table/global_key.h"
#include "table/mirrors.h"
#include "table/options.h"

typedef struct Leaf
{
	Oid relid;
	Oid index;
	uint32 shard;
	char *table; /* in MySQL */
	KlusterConflictSearch *search;
} Leaf;

typedef struct Entry
{
	Oid global; /* first, as the key of the cache */
	List *leaves;
} Entry;

/* For one probe and one partition. */
typedef struct Column
{
	KlusterKeyProbe *probe;
	Oid index;
	uint32 shard;
	char *table;
	char *text;
} Column;

typedef struct Request
{
	KlusterQuestion question; /* first, so that a list of requests is one of questions */
	List *columns;
} Request;

/* To prepare the searches of all partitions takes longer than an insert. */
static KlusterCatalogCache cache = {"partitions of keys", sizeof(Oid), sizeof(Entry)};

static Leaf *
read_leaf(Oid oid)
{
	Relation table = table_open(IndexGetRelation(oid, false), AccessShareLock);
	Relation index = index_open(oid, AccessShareLock);
	Oid relid = index->rd_index->indrelid;
	Leaf *leaf = palloc(sizeof(Leaf));

	*leaf = (Leaf){relid, oid, kluster_table(relid)->shard, kluster_key_side(relid, NULL, 0).table,
				   kluster_begin_conflict_search(table, index, BuildIndexInfo(index), false)};
	index_close(index, AccessShareLock);
	table_close(table, NoLock);
	return leaf;
}

/* Valid until the next call. */
static const List *
cached_leaves(Oid global)
{
	MemoryContext caller;
	const Entry *entry;
	List *leaves = NIL;
	ListCell *cell;

	entry = kluster_find_cached(&cache, &global);
	if (entry != NULL)
		return entry->leaves;
	caller = MemoryContextSwitchTo(cache.context);
	foreach(cell, kluster_leaf_indexes(global))
		leaves = lappend(leaves, read_leaf(lfirst_oid(cell)));
	MemoryContextSwitchTo(caller);
	((Entry *) kluster_add_cached(&cache, &global))->leaves = leaves;
	return leaves;
}

/* The lock of the table keeps its partitions the same. One of them may have moved while its own lock was awaited. */
static const List *
locked_leaves(Oid global)
{
	const ListCell *cell;

	LockRelationOid(IndexGetRelation(global, false), AccessShareLock);
	foreach(cell, cached_leaves(global))
		LockRelationOid(((const Leaf *) lfirst(cell))->relid, AccessShareLock);
	return cached_leaves(global);
}

static List *
add_columns(List *columns, List **shards, KlusterKeyProbe *probe, const char *locking)
{
	KlusterIndexRow *rows = palloc(sizeof(KlusterIndexRow) * list_length(probe->rows));
	const ListCell *cell;

	foreach(cell, locked_leaves(probe->global))
	{
		const Leaf *leaf = lfirst(cell);
		Column *column;
		StringInfoData text;
		int count = 0;

		*shards = list_append_unique_oid(*shards, kluster_reading_shard(leaf->shard));
		for (int i = 0; i < list_length(probe->rows); i++)
			if (list_nth_oid(probe->homes, i) != leaf->index)
				rows[count++] = *(const KlusterIndexRow *) list_nth(probe->rows, i);
		if (count == 0)
			continue;
		initStringInfo(&text);
		appendStringInfoString(&text, "EXISTS (SELECT 1");
		kluster_append_conflict_rows(&text, leaf->search, rows, count);
		appendStringInfo(&text, "%s%s)", locking, *locking == '\0' ? "" : " NOWAIT");
		column = palloc(sizeof(Column));
		*column =
			(Column){probe, leaf->index, kluster_reading_shard(leaf->shard), pstrdup(leaf->table), text.data};
		columns = lappend(columns, column);
	}
	return columns;
}

/* Takes the first columns for a shard from the list. */
static Request *
take_request(List **columns, uint32 shard, bool locks)
{
	Request *request = palloc0(sizeof(Request));
	StringInfoData sql;
	ListCell *cell;

	initStringInfo(&sql);
	foreach(cell, *columns)
	{
		Column *column = lfirst(cell);

		if (column->shard != shard || list_length(request->columns) == KLUSTER_MOST_TRUTHS)
			continue;
		appendStringInfo(&sql, "%s%s AS k", sql.len == 0 ? "SELECT " : ", ", column->text);
		request->columns = lappend(request->columns, column);
		*columns = foreach_delete_current(*columns, cell);
	}

	/* A primary that has restarted can have changes that nobody has acknowledged. It is read-only, so it refuses this. */
	if (locks)
		appendStringInfo(&sql, ", EXISTS (SELECT 1 FROM %s WHERE FALSE FOR UPDATE)",
						 ((const Column *) linitial(request->columns))->table);
	else
		appendStringInfoString(&sql, ", 0");
	appendStringInfoString(&sql, KLUSTER_KEY_CHECK_ALIAS);
	request->question.query = sql.data;

	/* Above READ COMMITTED, the branch would keep a lock on the gap in which a value is missing. */
	request->question.connection = locks && IsolationUsesXactSnapshot()
									   ? kluster_ddl_connection(shard)
									   : kluster_connection(shard, KLUSTER_READ);
	return request;
}

static void
take_answer(const Request *request)
{
	const ListCell *cell;

	foreach(cell, request->columns)
	{
		const Column *column = lfirst(cell);

		column->probe->has_met_lock |= request->question.is_refused;
		if (request->question.is_refused || ((request->question.truths >> foreach_current_index(cell)) & 1))
			column->probe->doubts = lappend_oid(column->probe->doubts, column->index);
	}
}

/* Returns the answered Requests. */
static List *
ask_shards(List *columns, bool locks)
{
	List *answered = NIL;

	while (columns != NIL)
	{
		List *shards = NIL;
		List *requests = NIL;
		const ListCell *cell;

		foreach(cell, columns)
			shards = list_append_unique_oid(shards, ((const Column *) lfirst(cell))->shard);
		foreach(cell, shards)
			requests = lappend(requests, take_request(&columns, lfirst_oid(cell), locks));
		kluster_ask_together(requests);
		answered = list_concat(answered, requests);
	}
	return answered;
}

void
kluster_probe_keys(const List *probes, const char *locking)
{
	List *columns = NIL;
	List *shards = NIL;
	List *requests;
	const ListCell *cell;
	uint64 term;

	foreach(cell, probes)
	{
		KLUSTER_ASSERT(list_length(((KlusterKeyProbe *) lfirst(cell))->rows) <= KLUSTER_PROBED_ROWS);
		columns = add_columns(columns, &shards, lfirst(cell), locking);
	}
	if (columns == NIL)
		return;

	/* A probe leaves no lock, so whoever writes the value later must find the term. It is repeated once for each failover. */
	do
	{
		term = kluster_agree_on_term(shards);
		requests = ask_shards(list_copy(columns), *locking != '\0');
	} while (kluster_agree_on_term(shards) != term);
	foreach(cell, requests)
	{
		take_answer(lfirst(cell));
		kluster_rely_on(((const Request *) lfirst(cell))->question.connection);
	}
}
