/*
 * lookup_cost.c: replaces the round trip in the costs of a path by the costs of one key in a request.
 */
#include "postgres.h"

#include "nodes/nodeFuncs.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/restrictinfo.h"
#include "parser/parsetree.h"

#include "base/compat.h"
#include "read/calls.h"
#include "read/indexes/route.h"
#include "read/joins/effects.h"
#include "read/joins/lookup_cost.h"
#include "read/joins/row_buffer.h"
#include "read/partitions/spread.h"

/* As much as about eight rows of a scan with their hashing. */
#define KEY_COST 0.35

/*
 * A row that is found by another index than the primary key takes a shard ten times as long as a row of a scan, which a key filter
 * (key_filter.h) keeps from being sent. So lookups of many such rows must lose against a hash join.
 */
#define INDEXED_ROW_COST 0.15

/* A subquery is planned before it is known how often it runs. */
#define RUNS_OF_SUBQUERY 200

static bool
has_outer_column(Node *node, void *context)
{
	ListCell *cell;

	if (node == NULL)
		return false;
	if (IsA(node, RestrictInfo))
		return has_outer_column((Node *) ((RestrictInfo *) node)->clause, context);
	if (!IsA(node, Param) || ((Param *) node)->paramkind != PARAM_EXEC)
		return expression_tree_walker(node, has_outer_column, context);
	for (const PlannerInfo *outer = ((PlannerInfo *) context)->parent_root; outer != NULL;
		 outer = outer->parent_root)
		foreach(cell, outer->plan_params)
			if (((PlannerParamItem *) lfirst(cell))->paramId == ((Param *) node)->paramid)
				return true;
	return false;
}

static double
runs_of(PlannerInfo *root, Relids outer, List *conditions)
{
	double runs =
		root->parent_root != NULL && has_outer_column((Node *) conditions, root) ? RUNS_OF_SUBQUERY : 1;

	for (int table = -1; (table = bms_next_member(outer, table)) >= 0;)
		if (root->simple_rel_array[table] != NULL)
			runs = Max(runs, root->simple_rel_array[table]->rows);
	return runs;
}

static bool
has_volatile_rows(PlannerInfo *root, const RelOptInfo *rel)
{
	const RangeTblEntry *entry = planner_rt_fetch(rel->relid, root);

	return contain_volatile_functions((Node *) rel->baserestrictinfo) ||
		   (entry->rtekind == RTE_SUBQUERY && contain_volatile_functions((Node *) entry->subquery));
}

/* The usual obstacles. lookup_choice.c has the exact rules. */
static bool
may_batch(PlannerInfo *root, const Path *path)
{
	Relids outer = PATH_REQ_OUTER(path);
	List *keys =
		path->param_info == NULL ? NIL : extract_actual_clauses(path->param_info->ppi_clauses, false);
	ListCell *cell;

	for (int table = -1; (table = bms_next_member(outer, table)) >= 0;)
		if (root->simple_rel_array[table] != NULL && has_volatile_rows(root, root->simple_rel_array[table]))
			return false;
	foreach(cell, keys)
	{
		ListCell *side;

		foreach(side, IsA(lfirst(cell), OpExpr) ? lfirst_node(OpExpr, cell)->args : NIL)
			if (!bms_overlap(pull_varnos(root, lfirst(side)), path->parent->relids) &&
				kluster_expression_effects(lfirst(side)).runs_code)
				return false;
	}
	return kluster_lookup_batch_size() > 1 && !kluster_calls_volatile(root);
}

static void
share(Path *path, double runs)
{
	Path empty;
	Cost saved;

	kluster_cost(&empty, 0, 0);
	saved = empty.startup_cost * (1 - 1 / Min(runs, kluster_lookup_batch_size())) - KEY_COST;
	path->startup_cost -= saved;
	path->total_cost -= saved;
}

void
kluster_share_round_trip(PlannerInfo *root, Path *path, List *conditions)
{
	double runs = runs_of(root, PATH_REQ_OUTER(path), conditions);

	if (runs >= 2 && may_batch(root, path))
		share(path, runs);
}

static void
add_indexed_rows(ForeignPath *path)
{
	const KlusterRoute *route = lsecond(path->fdw_private);
	const KlusterUse *use = route->uses == NIL ? NULL : linitial(route->uses);

	if (path->path.param_info != NULL && use != NULL && (use->index == NULL || !use->index->is_primary))
		path->path.total_cost += path->path.rows * INDEXED_ROW_COST;
}

static int
compare_costs(const ListCell *one, const ListCell *other)
{
	return compare_path_costs(lfirst(one), lfirst(other), TOTAL_COST);
}

void
kluster_share_round_trips(PlannerInfo *root, RelOptInfo *rel)
{
	ListCell *cell;

	foreach(cell, rel->pathlist)
	{
		add_indexed_rows(lfirst(cell));
		kluster_share_round_trip(root, lfirst(cell), rel->baserestrictinfo);
	}
	/* add_path() relies on this order. */
	list_sort(rel->pathlist, compare_costs);
}

static bool
needs_one_partition(PlannerInfo *root, RelOptInfo *rel, const Path *path)
{
	const KlusterRel *table =
		IsA(path, AppendPath) && path->param_info != NULL ? kluster_sent_rel(root, rel) : NULL;
	KlusterRel looked_up;

	/* Without the key, the other paths are charged for all partitions too. */
	if (table == NULL || kluster_keeps_together(root, table, NIL))
		return false;
	looked_up = *table;
	looked_up.remote = list_concat_copy(table->remote, path->param_info->ppi_clauses);
	return kluster_keeps_together(root, &looked_up, NIL);
}

/* Keys share a request only with those of the same partition, and all requests must wait for the outer rows. */
static void
cost_one_partition(PlannerInfo *root, Path *path, int partitions)
{
	double runs = runs_of(root, PATH_REQ_OUTER(path), NIL);
	Path empty;
	Cost requests;

	kluster_cost(&empty, 0, 0);
	requests = may_batch(root, path) ? empty.startup_cost * Min(runs, partitions) / runs : 0;
	path->rows = clamp_row_est(path->rows / partitions);
	path->startup_cost += requests;
	path->total_cost = Max(path->total_cost / partitions + requests, path->startup_cost);
}

void
kluster_cost_pruned_lookups(PlannerInfo *root, RelOptInfo *rel)
{
	ListCell *cell;

	if (!enable_partition_pruning || rel->reloptkind != RELOPT_BASEREL || !IS_PARTITIONED_REL(rel))
		return;
	foreach(cell, rel->pathlist)
		if (needs_one_partition(root, rel, lfirst(cell)))
			cost_one_partition(root, lfirst(cell), kluster_units_of(kluster_rel(rel)));
	list_sort(rel->pathlist, compare_costs);
}
