/*
 * ddl_truncate.c: TRUNCATE.
 */
#include "postgres.h"

#include "storage/lmgr.h"
#include "utils/rel.h"

#include "base/ddl_settings.h"
#include "cluster/locks/table_locks.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_work.h"
#include "definitions/tables/ddl_autocommit.h"
#include "definitions/tables/ddl_moving.h"
#include "definitions/tables/ddl_swap.h"
#include "definitions/tables/ddl_truncate.h"
#include "read/statistics/tally.h"
#include "remote/connection.h"
#include "remote/transactions/isolation.h"
#include "table/compute_key.h"
#include "table/foreign_key.h"
#include "table/mirrors.h"
#include "table/shape_foreign_key.h"
#include "table/shape_text.h"
#include "write/truncate.h"

/* Tables in one question. */
#define TABLES_AT_ONCE 200

static uint32
shard_of(const KlusterTableShape *place)
{
	return place->mirrored ? kluster_first_mirror() : place->shard;
}

/* Asks about the first of the places and others on its shard, and removes them from the list. Returns the large tables. */
static List *
ask_shard(List **places)
{
	uint32 shard = shard_of(linitial(*places));
	List *asked = NIL;
	List *large = NIL;
	StringInfoData sql;
	KlusterResult *result;
	char **row;
	unsigned long *lengths;
	ListCell *cell;

	initStringInfo(&sql);
	foreach(cell, *places)
	{
		KlusterTableShape *place = lfirst(cell);

		if (shard_of(place) != shard || list_length(asked) == TABLES_AT_ONCE)
			continue;
		appendStringInfo(&sql, "%s (SELECT 1 FROM %s LIMIT 1 OFFSET %d)", asked == NIL ? "SELECT" : ",",
						 kluster_table_text(place->database, place->table), kluster_small_table_rows);
		asked = lappend(asked, place);
		*places = foreach_delete_current(*places, cell);
	}
	/* Outside of the transaction, whose branch would be in the way afterwards. */
	result = kluster_query(kluster_ddl_connection(shard), sql.data);
	while (kluster_fetch(result, &row, &lengths))
		foreach(cell, asked)
			if (row[foreach_current_index(cell)] != NULL)
				large = lappend(large, lfirst(cell));
	kluster_close(result);
	return large;
}

static List *
large_tables(const List *relids)
{
	List *places = NIL;
	List *large = NIL;
	const ListCell *cell;

	foreach(cell, relids)
		if (kluster_is_managed(lfirst_oid(cell)))
			places = lappend(places, kluster_read_place(lfirst_oid(cell)));
	while (places != NIL)
		large = list_concat(large, ask_shard(&places));
	return large;
}

static bool
can_replace(const KlusterTableShape *place)
{
	if (!kluster_can_free_for_ddl(place) || (place->mirrored && kluster_some_are_filling()))
		return false;
	kluster_work_begin();
	return !kluster_is_followed(place) && !kluster_has_shard_triggers(place);
}

/* The tables that refer to this one get other foreign keys, so their definitions change too. */
static void
free_for_replacement(const KlusterTableShape *shape, uint32 shard)
{
	ListCell *cell;

	kluster_free_for_ddl(shard, shape, shape);
	foreach(cell, kluster_foreign_keys_of(shape->relid, 0))
	{
		const KlusterForeignKey *key = kluster_foreign_key(lfirst_oid(cell));

		if (key->relid != shape->relid && kluster_is_sharded(key->relid) &&
			!kluster_is_compute_key(key->constraint))
		{
			const KlusterTableShape *child = kluster_read_place(key->relid);

			kluster_free_for_ddl(shard, child, child);
		}
	}
}

/* LIKE copies everything but the foreign keys, also the comment with the mark. */
static KlusterReplacement *
plan_replacement(const KlusterTableShape *shape, uint32 shard)
{
	KlusterMarked aside = kluster_passing_table("kluster_dropped");
	KlusterMarked fresh = {.table = kluster_passing_table("kluster_empty").table, .mark = aside.mark};
	char *name = kluster_table_text(shape->database, fresh.table);
	KlusterWork create = {.shard = shard,
						  .sql =
							  kluster_unless_exists(shape->database, fresh.table,
													psprintf("CREATE TABLE %s LIKE %s /* %s */", name,
															 kluster_table_text(shape->database, aside.table),
															 fresh.mark)),
						  .undo = psprintf("DROP TABLE IF EXISTS %s", name),
						  .database = shape->database,
						  .table = fresh.table,
						  .mark = fresh.mark,
						  .creation = KLUSTER_CREATES_TABLE};
	KlusterReplacement *replacement = palloc(sizeof(KlusterReplacement));

	free_for_replacement(shape, shard);
	/* The keys keep their names, which are also those of their indexes. */
	kluster_name_foreign_keys(shape, kluster_without_references(shape), shard, kluster_work_mark);
	for (int i = 0; i < shape->foreign_key_count; i++)
		if (shape->foreign_keys[i].name == NULL)
			shape->foreign_keys[i].name = kluster_passing_table("kluster_key").table;
	*replacement = (KlusterReplacement){shape, aside, fresh, create};
	return replacement;
}

/* Replaces a table with foreign keys on its shard at once. Adds the others to `later`, which are replaced together. */
static List *
replace(Oid relid, List *later)
{
	const KlusterTableShape *shape = kluster_read_shape(relid);
	List *linked = kluster_linked_tables(relid);
	ListCell *cell;

	foreach(cell, linked)
		LockRelationOid(lfirst_oid(cell), ShareRowExclusiveLock);
	foreach(cell, kluster_shards_of(shape))
	{
		KlusterReplacement *replacement = plan_replacement(shape, (uint32) lfirst_int(cell));

		if (linked == NIL && shape->foreign_key_count == 0 && list_length(later) < TABLES_AT_ONCE)
			later = lappend(later, replacement);
		else
			kluster_replace_together(list_make1(replacement));
	}
	return later;
}

void
kluster_truncate(List *relations, DropBehavior behavior, bool restart_sequences)
{
	List *relids = NIL;
	List *later = NIL;
	ListCell *cell;

	foreach(cell, relations)
		relids = lappend_oid(relids, RelationGetRelid((Relation) lfirst(cell)));
	/* CASCADE has locked more tables than the statement names. */
	kluster_spread_locks();
	/* First, because the deletes would be in their way. */
	foreach(cell, kluster_local_ddl || kluster_replaying() ? NIL : large_tables(relids))
	{
		const KlusterTableShape *place = lfirst(cell);

		kluster_switch_to_locks();
		if (!can_replace(place))
			continue;
		later = replace(place->relid, later);
		relids = list_delete_oid(relids, place->relid);
	}
	kluster_replace_together(later);
	kluster_delete_all_rows(relids);
	foreach(cell, relations)
		kluster_count_truncation(RelationGetRelid((Relation) lfirst(cell)));
}
