/*
 * tally.c: the rows that this transaction changes (see tally.h).
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/indexing.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "postmaster/autovacuum.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/syscache.h"
#include "utils/timestamp.h"

#include "base/compat.h"
#include "read/statistics/activity.h"
#include "read/statistics/shown_counts.h"
#include "read/statistics/tally.h"
#include "remote/connections/level.h"
#include "table/part.h"

typedef struct Tally
{
	Oid relid;
	uint64 name; /* 0: other compute nodes do not have the table */
	float4 analyzed;
	KlusterShownChanges shown;
	KlusterOwnRows rows;
	int64 changes; /* since its ANALYZE */
	bool is_analyzed;
	int tasks;
	int level; /* the deepest subtransaction that has saved `rows` */
} Tally;

/* What the rollback of a subtransaction restores. */
typedef struct Saved
{
	Tally *tally;
	KlusterOwnRows rows;
	int former_level;
	int level;
} Saved;

/* In the memory of the transaction. */
static List *tallies = NIL;
static List *saved = NIL; /* by rising level */

static void
forget_tallies(void *argument)
{
	tallies = saved = NIL;
}

float4
kluster_analyzed_rows(Oid relid)
{
	HeapTuple row = SearchSysCache1(RELOID, ObjectIdGetDatum(relid));
	float4 rows;

	if (!HeapTupleIsValid(row))
		return -1;
	rows = ((Form_pg_class) GETSTRUCT(row))->reltuples;
	ReleaseSysCache(row);
	return rows;
}

static Tally *
find_tally(Oid relid)
{
	for (int i = list_length(tallies) - 1; i >= 0; i--)
		if (((Tally *) list_nth(tallies, i))->relid == relid)
			return list_nth(tallies, i);
	return NULL;
}

static uint64
shared_name(Oid relid)
{
	uint64 name = kluster_name_hash_of(relid);

	return name != 0 && get_rel_persistence(relid) != RELPERSISTENCE_TEMP ? name : 0;
}

static Tally *
tally_of(Oid relid)
{
	static MemoryContextCallback forget = {.func = forget_tallies};
	Tally *tally = find_tally(relid);
	MemoryContext caller;

	if (tally != NULL)
		return tally;
	tally = MemoryContextAlloc(TopTransactionContext, sizeof(Tally));
	*tally = (Tally){.relid = relid,
					 .name = shared_name(relid),
					 .analyzed = kluster_analyzed_rows(relid),
					 .rows.base = -1,
					 .level = 1};
	caller = MemoryContextSwitchTo(TopTransactionContext);
	tallies = lappend(tallies, tally);
	MemoryContextSwitchTo(caller);
	if (list_length(tallies) == 1)
		MemoryContextRegisterResetCallback(TopTransactionContext, &forget);
	return tally;
}

static Tally *
tally_to_change(Oid relid)
{
	Tally *tally = tally_of(relid);

	if (tally->level < GetCurrentTransactionNestLevel())
	{
		MemoryContext caller = MemoryContextSwitchTo(TopTransactionContext);
		Saved *entry = palloc(sizeof(Saved));

		*entry = (Saved){tally, tally->rows, tally->level, GetCurrentTransactionNestLevel()};
		saved = lappend(saved, entry);
		tally->level = entry->level;
		MemoryContextSwitchTo(caller);
	}
	return tally;
}

void
kluster_end_tally_level(int level, bool is_commit)
{
	for (int i = list_length(saved) - 1; i >= 0 && ((Saved *) list_nth(saved, i))->level >= level; i--)
	{
		Saved *entry = list_nth(saved, i);

		if (!is_commit)
			entry->tally->rows = entry->rows;
		entry->tally->level = entry->level = is_commit ? level - 1 : entry->former_level;
		if (entry->level > entry->former_level)
			continue;
		saved = list_delete_nth_cell(saved, i);
		pfree(entry);
	}
}

/* Rows of an outer statement can be sent in a subtransaction, and outlive it. */
static void
grow(Tally *tally, double rows)
{
	tally->rows.growth += rows;
	for (int i = list_length(saved) - 1; i >= 0; i--)
	{
		Saved *entry = list_nth(saved, i);

		if (entry->level <= kluster_writing_level())
			break;
		if (entry->tally == tally)
			entry->rows.growth += rows;
	}
}

void
kluster_count_rows(Oid relid, CmdType operation, uint64 rows)
{
	Tally *tally = tally_to_change(relid);

	tally->changes += (int64) rows;
	if (operation == CMD_INSERT)
	{
		tally->shown.inserted += (int64) rows;
		grow(tally, (double) rows);
	}
	else if (operation == CMD_DELETE)
	{
		tally->shown.deleted += (int64) rows;
		grow(tally, -(double) rows);
	}
	else
		tally->shown.updated += (int64) rows;
}

/* Not in place as by ANALYZE, so that a rollback brings the size back. */
static void
forget_size(Oid relid)
{
	Relation catalog;
	HeapTuple row;

	if (kluster_analyzed_rows(relid) < 0)
		return;
	CommandCounterIncrement();
	kluster_order_tasks_at_commit(relid, KLUSTER_TO_RESET);
	catalog = table_open(RelationRelationId, RowExclusiveLock);
	row = SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(relid));
	((Form_pg_class) GETSTRUCT(row))->reltuples = -1;
	((Form_pg_class) GETSTRUCT(row))->relpages = 0;
	CatalogTupleUpdate(catalog, &row->t_self, row);
	table_close(catalog, RowExclusiveLock);
	CommandCounterIncrement();
}

void
kluster_count_truncation(Oid relid)
{
	Tally *tally = tally_to_change(relid);
	Oid whole = kluster_table_of_part(relid);
	LOCKTAG tag;

	forget_size(relid);
	SET_LOCKTAG_RELATION(tag, MyDatabaseId, whole);
	if (OidIsValid(whole) && kluster_holds_tag(&tag, AccessExclusiveLock))
		forget_size(whole);
	/* Enough for a sample also of a small table, because compute nodes before 1.9 learn the size only from it. */
	if (tally->analyzed > 0)
		tally->changes += (int64) tally->analyzed + autovacuum_anl_thresh;
	tally->rows = (KlusterOwnRows){0, 0};
}

void
kluster_count_analysis(Oid relid, double rows)
{
	Tally *tally = tally_to_change(relid);

	tally->is_analyzed = true;
	tally->analyzed = (float4) rows;
	tally->changes = 0;
	tally->rows = (KlusterOwnRows){rows, 0};
	tally->tasks |= KLUSTER_TO_PUBLISH;
}

void
kluster_order_tasks_at_commit(Oid relid, int tasks)
{
	Tally *tally = tally_of(relid);

	/* It may have been renamed. */
	tally->name = shared_name(relid);
	tally->tasks |= tasks;
}

KlusterOwnRows
kluster_own_rows(Oid relid)
{
	const Tally *tally = find_tally(relid);

	return tally != NULL ? tally->rows : (KlusterOwnRows){-1, 0};
}

void
kluster_show_tallies(void)
{
	ListCell *cell;

	foreach(cell, tallies)
	{
		const Tally *tally = lfirst(cell);

		if (SearchSysCacheExists1(RELOID, ObjectIdGetDatum(tally->relid)))
			kluster_show_changes(tally->relid, &tally->shown, tally->changes, tally->rows);
	}
}

static void
commit_tally(const Tally *tally)
{
	KlusterActivity *activity = kluster_lock_activity(MyDatabaseId, tally->relid);

	if (tally->is_analyzed)
	{
		activity->unsent = 0;
		kluster_note_statistics(activity, tally->analyzed, 0);
	}
	else if (!activity->has_base)
		kluster_rebase_activity(activity, tally->analyzed);
	activity->rows = Max(0, (tally->rows.base >= 0 ? tally->rows.base : activity->rows) + tally->rows.growth);
	if (tally->name != 0)
	{
		activity->name = tally->name;
		activity->unsent += tally->changes;
		activity->tasks |= tally->tasks;
		if (tally->changes > 0)
			activity->changed_at = GetCurrentTimestamp();
		if (tally->tasks != 0)
			activity->not_before = activity->retry_pause = 0;
	}
	kluster_unlock_activity();
}

void
kluster_commit_tallies(void)
{
	ListCell *cell;

	foreach(cell, tallies)
		commit_tally(lfirst(cell));
}
