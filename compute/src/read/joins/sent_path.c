/*
 * sent_path.c: the path of a spread relation (partitions/spread.h) is an Append with a foreign path for each unit.
 *
 * PostgreSQL leaves out children of an Append during the execution only if they belong to the partitions of the Append's table. So
 * the Append belongs to one of the dividers, and each child to a copy of this table's partition. A projection above gives the rows to
 * the relation that they are for; it adds no node to the plan.
 */
#include "postgres.h"

#include "optimizer/pathnode.h"

#include "base/assertion.h"
#include "read/joins/lookup_cost.h"
#include "read/partitions/spread.h"

/* The table by whose conditions units are left out during the execution. */
static RelOptInfo *
pruned_table(PlannerInfo *root, const KlusterSpread *spread)
{
	ListCell *cell;

	KLUSTER_ASSERT(spread->dividers != NIL);
	foreach(cell, spread->dividers)
		if (lnext(spread->dividers, cell) == NULL ||
			kluster_is_pruned_later(root, kluster_stored_rel(lfirst(cell), NULL)))
			break;
	return lfirst(cell);
}

/* Its relids tell the scan which tables it reads. */
static Path *
unit_path(const ForeignPath *model, RelOptInfo *whole, const KlusterUnit *unit, const RelOptInfo *partition)
{
	const KlusterRel *info = kluster_rel(whole);
	ForeignPath *path = palloc(sizeof(ForeignPath));
	RelOptInfo *rel = palloc(sizeof(RelOptInfo));
	KlusterRel *part = palloc0(sizeof(KlusterRel));
	ListCell *cell;

	part->whole = whole;
	part->unit = unit;
	*rel = *partition;
	rel->fdw_private = part;
	rel->baserestrictinfo = NIL;
	rel->reltarget = model->path.pathtarget;
	rel->relids = bms_copy((info->below != NULL ? info->below : whole)->relids);
	foreach(cell, unit->partitions)
		rel->relids = bms_add_members(rel->relids, ((const KlusterPartition *) lfirst(cell))->rel->relids);
	*path = *model;
	path->path.parent = rel;
	return &path->path;
}

/* Each unit has a share of the work, but a round trip of its own. */
static void
divide(Path *path, int units)
{
	Path empty;

	kluster_cost(&empty, 0, 0);
	path->rows = Max(path->rows / units, 1);
	path->startup_cost = empty.startup_cost + (path->startup_cost - empty.startup_cost) / units;
	path->total_cost = empty.total_cost + (path->total_cost - empty.total_cost) / units;
}

static Path *
append_units(PlannerInfo *root, RelOptInfo *whole, const ForeignPath *model, double rows)
{
	const KlusterRel *info = kluster_rel(whole);
	RelOptInfo *table = pruned_table(root, info->spread);
	List *paths = NIL;
	Path *append;
	ListCell *cell;

	foreach(cell, info->spread->units)
		paths =
			lappend(paths, unit_path(model, whole, lfirst(cell), kluster_stored_rel(table, lfirst(cell))));
	append = (Path *) create_append_path(root, table, paths, NIL, NIL, NULL, 0, false, rows);
	append->pathtarget = model->path.pathtarget;
	if (kluster_keeps_together(root, info->below != NULL ? kluster_rel(info->below) : info, NIL))
		append->total_cost = model->path.total_cost;
	return append;
}

Path *
kluster_sent_path(PlannerInfo *root, RelOptInfo *rel, ForeignPath *whole)
{
	const KlusterRel *info = kluster_rel(rel);
	int units = kluster_units_of(info);
	double rows = whole->path.rows;
	const KlusterUnit *first;
	Path *path;

	if (units > 1)
		divide(&whole->path, units);
	kluster_share_round_trip(root, &whole->path,
							 (info->below != NULL ? kluster_rel(info->below) : info)->remote);
	if (info->spread == NULL)
		return &whole->path;
	KLUSTER_ASSERT(units == 1 || whole->path.pathkeys == NIL);
	first = linitial(info->spread->units);
	path = units > 1
			   ? append_units(root, rel, whole, rows)
			   : unit_path(whole, rel, first, ((const KlusterPartition *) linitial(first->partitions))->rel);
	return (Path *) create_projection_path(root, whole->path.parent, path, whole->path.pathtarget);
}
