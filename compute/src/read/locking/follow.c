/* follow.c: searches rows by their lineages (stamps.h). */
#include "postgres.h"

#include "catalog/partition.h"
#include "catalog/pg_inherits.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"

#include "base/settings.h"
#include "read/deparse.h"
#include "read/locking/follow.h"
#include "read/locking/stamps.h"
#include "read/snapshot_rows.h"
#include "remote/connection.h"
#include "remote/statements/metadata.h"
#include "remote/transactions/commit_wait.h"
#include "remote/transactions/snapshot.h"
#include "table/mirrors.h"
#include "table/part.h"
#include "table/table_shape.h"

/* Of searches for a row that others move from partition to partition. */
#define MOST_ROUNDS 100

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

/* All partitions of its table; NIL if it is none. */
static List *
partitions_beside(Oid relid)
{
	const List *ancestors = get_rel_relispartition(relid) ? get_partition_ancestors(relid) : NIL;
	List *partitions = NIL;
	ListCell *cell;

	foreach(cell, ancestors == NIL ? NIL : find_all_inheritors(llast_oid(ancestors), AccessShareLock, NULL))
		if (kluster_is_managed(lfirst_oid(cell)) && kluster_table(lfirst_oid(cell))->has_stamps)
			partitions = lappend_oid(partitions, lfirst_oid(cell));
	return partitions;
}

static char *
count_text(const List *partitions, uint32 shard, const char *condition)
{
	StringInfoData sql;
	const ListCell *cell;

	initStringInfo(&sql);
	foreach(cell, partitions)
		if (kluster_reading_shard(kluster_table(lfirst_oid(cell))->shard) == shard)
		{
			appendStringInfo(&sql,
							 "%sSELECT %u, COUNT(*), SUM(" KLUSTER_BIRTH ") + SUM(" KLUSTER_ROW_VERSION
							 ") FROM ",
							 sql.len == 0 ? "" : " UNION ALL ", lfirst_oid(cell));
			kluster_append_table(&sql, kluster_table(lfirst_oid(cell)));
			appendStringInfo(&sql, " WHERE %s HAVING COUNT(*) > 0", condition);
		}
	return sql.data;
}

/*
 * For each partition that has such rows, its OID, their number and a sum of their stamps. The commit that has moved them may not have reached their shard yet, and they
 * may move again. Snapshots cover both, unless the statement still needs its own.
 */
static List *
destinations(const List *partitions, const char *condition)
{
	List *shards = NIL;
	List *found = NIL;
	bool has_snapshots;
	const ListCell *cell;

	foreach(cell, partitions)
		shards =
			list_append_unique_oid(shards, kluster_reading_shard(kluster_table(lfirst_oid(cell))->shard));
	has_snapshots = list_length(shards) > 1 && !kluster_has_snapshots_aside() &&
					kluster_consistent_reads != KLUSTER_CONSISTENT_OFF;
	if (has_snapshots)
		kluster_take_statement_snapshots(shards, NIL, KLUSTER_READ_BESIDE_WRITES, NULL);
	foreach(cell, shards)
	{
		uint32 shard = lfirst_oid(cell);

		if (!has_snapshots && list_length(shards) > 1)
			kluster_await_prepared(shard);
		found = list_concat(found, kluster_rows(has_snapshots ? kluster_snapshot_aside(shard)
															  : kluster_connection(shard, KLUSTER_READ),
												count_text(partitions, shard, condition)));
	}
	if (has_snapshots)
		kluster_end_statement_snapshots();
	return found;
}

/* The partitions of a distributed table have the same columns. Returns the rows that were still there. */
static const List *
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
	there->policy = locker->policy;
	there->fields = locker->fields;
	foreach(cell, moved)
		((KlusterFoundRow *) lfirst(cell))->moved_to = partition;
	kluster_lock_rows(there, moved);
	return moved;
}

void
kluster_raise_moved_row(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errmsg("tuple to be locked was already moved to another partition due to concurrent update")));
}

/* The rows that this transaction has moved are just gone for its earlier statements. */
static Search
search_for(const KlusterRowLocker *locker, const List *missed)
{
	Search search = {missed, lineages_of(locker, missed)};

	search.condition = psprintf("(%s) AND " KLUSTER_ROW_VERSION " <> %u",
								descends_from(search.lineages, list_length(missed)), kluster_own_version());
	return search;
}

/*
 * Returns the rows to search again, because some have moved on before they were read; otherwise NIL. A snapshot beside this transaction
 * also has the rows that the transaction has removed. These give the same sum of stamps again, which `sums` tells.
 */
static const List *
lock_in_destinations(const KlusterRowLocker *locker, const List *partitions, const Search *search,
					 List **sums)
{
	const List *left = search->missed;
	int known = list_length(*sums);
	const ListCell *cell;

	foreach(cell, destinations(partitions, search->condition))
	{
		char **destination = lfirst(cell);
		Search rest = left == search->missed ? *search : search_for(locker, left);
		const List *locked = lock_in(atooid(destination[0]), locker, &rest);

		left = list_difference_ptr(left, locked);
		if (left == NIL)
			break;
		if (list_length(locked) < atoi(destination[1]))
			*sums = list_append_unique(*sums, makeString(destination[2]));
	}
	return list_length(*sums) > known ? left : NIL;
}

List *
kluster_follow_rows(KlusterRowLocker *locker, const List *missed)
{
	Search search = search_for(locker, missed);
	List *moved = find_in(locker, &search);
	const List *left = list_difference_ptr(missed, moved);
	const List *partitions = left != NIL ? partitions_beside(locker->relid) : NIL;
	List *sums = NIL;

	for (int round = 0; partitions != NIL && left != NIL; round++)
	{
		if (round == MOST_ROUNDS)
			kluster_raise_moved_row();
		if (list_length(left) < list_length(search.missed))
			search = search_for(locker, left);
		left = lock_in_destinations(locker, partitions, &search, &sums);
	}
	return moved;
}
