/* follow.c: searches rows by their lineages (stamps.h). */
#include "postgres.h"

#include "catalog/partition.h"
#include "catalog/pg_inherits.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"

#include "read/deparse.h"
#include "read/locking/follow.h"
#include "read/locking/stamps.h"
#include "read/snapshot_rows.h"
#include "remote/connection.h"
#include "remote/statements/metadata.h"
#include "remote/transactions/commit_wait.h"
#include "table/mirrors.h"
#include "table/part.h"
#include "table/table_shape.h"

static int64 *
lineages_of(const KlusterRowLocker *locker, const List *rows)
{
	int64 *lineages = palloc(sizeof(int64) * list_length(rows));
	StringInfoData sql;
	KlusterResult *result;
	char **values;
	unsigned long *lengths;

	initStringInfo(&sql);
	for (int i = 0; i < list_length(rows); i++)
		appendStringInfo(&sql, "%s %s AS l", i == 0 ? "SELECT" : ",",
						 kluster_lineage_text(locker, list_nth(rows, i)));
	result = kluster_query(kluster_connection(locker->shard, KLUSTER_READ), sql.data);
	while (kluster_fetch(result, &values, &lengths))
		for (int i = 0; i < list_length(rows); i++)
			lineages[i] = strtoi64(values[i], NULL, 10);
	kluster_close(result);
	return lineages;
}

static char *
descends_from(const int64 *lineages, int count)
{
	StringInfoData out;

	initStringInfo(&out);
	for (int i = 0; i < count; i++)
		appendStringInfo(&out, "%s" KLUSTER_BIRTH " BETWEEN " INT64_FORMAT " AND " INT64_FORMAT,
						 i == 0 ? "" : " OR ", lineages[i], lineages[i] + KLUSTER_LINEAGE_SPAN - 1);
	return out.data;
}

static void
move(KlusterFoundRow *row, const KlusterFoundRow *now)
{
	/* Rows of other programs, which all have the same birth, can share a lineage. */
	if (row->outcome != KLUSTER_MISSED)
		kluster_raise_concurrent_update();
	row->key = now->key;
	row->birth = now->birth;
	row->has_moved = true;
	row->outcome = KLUSTER_FOUND;
}

typedef struct Search
{
	const List *missed;
	const int64 *lineages;
	const char *condition;
} Search;

static List *
find_in(KlusterRowLocker *locker, const Search *search)
{
	KlusterFinder *finder = kluster_find_rows(locker, &(KlusterRowSearch){.condition = search->condition});
	List *moved = NIL;
	const List *found;
	const ListCell *cell;

	while ((found = kluster_next_found(finder)) != NIL)
		foreach(cell, found)
			for (int i = 0; i < list_length(search->missed); i++)
				if ((((const KlusterFoundRow *) lfirst(cell))->birth & -(int64) KLUSTER_LINEAGE_SPAN) ==
					search->lineages[i])
				{
					move(list_nth(search->missed, i), lfirst(cell));
					moved = lappend(moved, list_nth(search->missed, i));
				}
	return moved;
}

static List *
other_partitions(Oid relid)
{
	const List *ancestors = get_rel_relispartition(relid) ? get_partition_ancestors(relid) : NIL;
	List *others = NIL;
	ListCell *cell;

	foreach(cell, ancestors == NIL ? NIL : find_all_inheritors(llast_oid(ancestors), AccessShareLock, NULL))
		if (lfirst_oid(cell) != relid && kluster_is_managed(lfirst_oid(cell)) &&
			kluster_table(lfirst_oid(cell))->has_stamps)
			others = lappend_oid(others, lfirst_oid(cell));
	return others;
}

/* The OIDs of the other partitions that have such rows. The commit that has moved them may not have reached their shard yet. */
static List *
destinations(const KlusterRowLocker *locker, const char *condition)
{
	List *others = other_partitions(locker->relid);
	List *found = NIL;

	while (others != NIL)
	{
		uint32 shard = kluster_reading_shard(kluster_table(linitial_oid(others))->shard);
		StringInfoData sql;
		ListCell *cell;

		initStringInfo(&sql);
		foreach(cell, others)
			if (kluster_reading_shard(kluster_table(lfirst_oid(cell))->shard) == shard)
			{
				appendStringInfo(&sql, "%sSELECT DISTINCT %u FROM ", sql.len == 0 ? "" : " UNION ALL ",
								 lfirst_oid(cell));
				kluster_append_table(&sql, kluster_table(lfirst_oid(cell)));
				appendStringInfo(&sql, " WHERE %s", condition);
				others = foreach_delete_current(others, cell);
			}
		if (shard != locker->shard)
			kluster_await_prepared(shard);
		foreach(cell, kluster_rows(kluster_connection(shard, KLUSTER_READ), sql.data))
			found = lappend_oid(found, atooid(((char **) lfirst(cell))[0]));
	}
	return found;
}

/* The partitions of a distributed table have the same columns. */
static void
lock_in(Oid partition, const KlusterRowLocker *locker, const Search *search)
{
	KlusterRowLocker *there = kluster_row_locker(partition, locker->alias, locker->strength);
	const List *moved;
	const ListCell *cell;

	check_stack_depth();
	if (!OidIsValid(kluster_table_of_part(partition)) ||
		kluster_table_of_part(partition) != kluster_table_of_part(locker->relid))
		kluster_raise_moved_row();
	moved = find_in(there, search);
	/* They have moved on already. */
	if (moved == NIL)
		kluster_raise_moved_row();
	there->policy = locker->policy;
	there->fields = locker->fields;
	foreach(cell, moved)
		((KlusterFoundRow *) lfirst(cell))->moved_to = partition;
	kluster_lock_rows(there, moved);
}

void
kluster_raise_moved_row(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errmsg("tuple to be locked was already moved to another partition due to concurrent update")));
}

List *
kluster_follow_rows(KlusterRowLocker *locker, const List *missed)
{
	Search search = {missed, lineages_of(locker, missed)};
	List *moved;
	const ListCell *cell;

	/* The rows that this transaction has moved are just gone for its earlier statements. */
	search.condition = psprintf("(%s) AND " KLUSTER_ROW_VERSION " <> %u",
								descends_from(search.lineages, list_length(missed)), kluster_own_version());
	moved = find_in(locker, &search);
	foreach(cell, list_length(moved) < list_length(missed) ? destinations(locker, search.condition) : NIL)
		lock_in(lfirst_oid(cell), locker, &search);
	return moved;
}
