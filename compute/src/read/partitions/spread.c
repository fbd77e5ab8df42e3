/*
 * spread.c: the units of a partitioned table.
 */
#include "postgres.h"

#include "foreign/fdwapi.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "base/assertion.h"
#include "read/partitions/spread.h"
#include "read/shippable.h"

static bool
is_on_shards(const RelOptInfo *rel)
{
	return rel->fdwroutine != NULL && rel->fdwroutine->GetForeignPlan == kluster_get_plan;
}

static void
add_unit(KlusterSpread *spread, KlusterPartition *partition)
{
	KlusterUnit *unit = palloc(sizeof(KlusterUnit));

	*unit = (KlusterUnit){kluster_rel(partition->rel)->shard, list_make1(partition)};
	spread->units = lappend(spread->units, unit);
	if (spread->typical == NULL || partition->rel->tuples > spread->typical->tuples)
		spread->typical = partition->rel;
}

/* Returns false if a partition that the query needs is not on a shard. */
static bool
add_units(KlusterSpread *spread, RelOptInfo *rel, const KlusterPartition *parent, int position)
{
	KlusterPartition *partition;

	check_stack_depth();
	if (IS_DUMMY_REL(rel))
		return true;
	partition = palloc(sizeof(KlusterPartition));
	*partition = (KlusterPartition){rel, parent, position};
	if (is_on_shards(rel))
	{
		add_unit(spread, partition);
		return true;
	}
	if (!IS_PARTITIONED_REL(rel))
		return false;
	for (int i = -1; (i = bms_next_member(rel->live_parts, i)) >= 0;)
		if (!add_units(spread, rel->part_rels[i], partition, i))
			return false;
	return true;
}

static KlusterRel *
describe_table(PlannerInfo *root, RelOptInfo *rel)
{
	KlusterSpread *spread = palloc0(sizeof(KlusterSpread));
	KlusterRel *info;
	ListCell *cell;

	if (!add_units(spread, rel, NULL, 0) || spread->units == NIL)
		return NULL;
	spread->dividers = list_make1(rel);
	info = palloc0(sizeof(KlusterRel));
	info->shard = KLUSTER_SEVERAL_SHARDS;
	info->own = rel->relids;
	info->spread = spread;
	info->table = palloc0(sizeof(KlusterTable));
	info->subqueries = kluster_with_subqueries(rel);
	foreach(cell, spread->units)
	{
		const KlusterRel *partition = kluster_rel(kluster_partition_in(lfirst(cell), rel->relid)->rel);

		info->scanned += partition->scanned;
		if (list_length(partition->subqueries) != list_length(info->subqueries))
			info->subqueries = NIL;
	}
	kluster_classify_conditions(root, rel, info);
	return info;
}

KlusterRel *
kluster_sent_rel(PlannerInfo *root, RelOptInfo *rel)
{
	if (rel->fdwroutine != NULL)
		return is_on_shards(rel) ? kluster_rel(rel) : NULL;
	if (rel->fdw_private == NULL && rel->reloptkind == RELOPT_BASEREL && IS_PARTITIONED_REL(rel) &&
		bms_is_empty(rel->lateral_relids))
	{
		/* The genetic optimizer frees the memory of its joins, but keeps the tables. */
		MemoryContext caller = MemoryContextSwitchTo(GetMemoryChunkContext(rel));

		rel->fdw_private = describe_table(root, rel);
		MemoryContextSwitchTo(caller);
	}
	return kluster_rel(rel);
}

int
kluster_units_of(const KlusterRel *info)
{
	return info->spread == NULL ? 1 : list_length(info->spread->units);
}

const KlusterPartition *
kluster_partition_in(const KlusterUnit *unit, Index table)
{
	ListCell *cell;

	foreach(cell, unit == NULL ? NIL : unit->partitions)
		if (bms_is_member((int) table, ((const KlusterPartition *) lfirst(cell))->rel->top_parent_relids))
			return lfirst(cell);
	return NULL;
}

RelOptInfo *
kluster_stored_rel(RelOptInfo *table, const KlusterUnit *unit)
{
	const KlusterSpread *spread = kluster_rel(table)->spread;
	const KlusterPartition *partition;

	if (spread == NULL)
		return table;
	if (unit == NULL)
		return spread->typical;
	partition = kluster_partition_in(unit, table->relid);
	KLUSTER_ASSERT(partition != NULL);
	return partition->rel;
}

AttrNumber
kluster_partition_column(PlannerInfo *root, const KlusterPartition *partition, AttrNumber column)
{
	if (partition->parent == NULL)
		return column;
	KLUSTER_ASSERT(column > 0);
	column = kluster_partition_column(root, partition->parent, column);
	return list_nth_node(Var, root->append_rel_array[partition->rel->relid]->translated_vars, column - 1)
		->varattno;
}
