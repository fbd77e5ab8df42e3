/*
 * combine.c: paths that combine the groups or the first rows of all units.
 *
 * An aggregate with DISTINCT can be combined if no value occurs in two units for the same group. PostgreSQL never does this itself. It
 * would apply DISTINCT to the states too, so the finished plan loses it there.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_aggregate.h"
#include "catalog/pg_type.h"
#include "common/int.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/planner.h"
#include "optimizer/prep.h"
#include "optimizer/tlist.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "read/partitions/combine.h"
#include "read/partitions/spread.h"
#include "read/shippable.h"

static bool
has_combinable_state(const Aggref *aggregate)
{
	HeapTuple tuple = SearchSysCache1(AGGFNOID, ObjectIdGetDatum(aggregate->aggfnoid));
	Form_pg_aggregate form;
	bool is_combinable;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "aggregate %u is not in the catalogs", aggregate->aggfnoid);
	form = (Form_pg_aggregate) GETSTRUCT(tuple);
	is_combinable = OidIsValid(form->aggcombinefn) &&
					(form->aggtranstype != INTERNALOID || OidIsValid(form->aggdeserialfn));
	ReleaseSysCache(tuple);
	return is_combinable;
}

static bool
can_split(PlannerInfo *root, const KlusterRel *info, const Aggref *aggregate)
{
	return aggregate->aggorder == NIL && has_combinable_state(aggregate) &&
		   (aggregate->aggdistinct == NIL ||
			kluster_keeps_together(root, kluster_rel(info->below),
								   list_concat(get_tlist_exprs(aggregate->args, false), info->groups)));
}

bool
kluster_split_aggregates(PlannerInfo *root, KlusterRel *info)
{
	ListCell *cell;

	foreach(cell, info->targets)
	{
		TargetEntry *target = lfirst_node(TargetEntry, cell);
		Aggref *state;

		if (!IsA(target->expr, Aggref))
			continue;
		state = copyObject((Aggref *) target->expr);
		if (!can_split(root, info, state))
			return false;
		mark_partial_aggref(state, AGGSPLIT_INITIAL_SERIAL);
		if (!kluster_ships_aggregate(info->own, state))
			return false;
		target->expr = (Expr *) state;
	}
	return true;
}

PathTarget *
kluster_partial_target(PlannerInfo *root, const KlusterRel *info, const KlusterGrouping *grouping)
{
	PathTarget *target = create_empty_pathtarget();
	ListCell *clause;
	ListCell *key;

	forboth(clause, grouping->clauses, key, grouping->keys)
		add_column_to_pathtarget(target, lfirst(key), lfirst_node(SortGroupClause, clause)->tleSortGroupRef);
	add_new_columns_to_pathtarget(target, get_tlist_exprs(info->targets, true));
	set_pathtarget_cost_width(root, target);
	/* The shard computes them. */
	target->cost = (QualCost){0, 0};
	return target;
}

static void
add_combining_path(PlannerInfo *root, RelOptInfo *output, Path *parts, AggStrategy strategy,
				   const KlusterGrouping *grouping, double groups)
{
	AggClauseCosts costs = {0};
	AggSplit split = grouping->is_distinct ? AGGSPLIT_SIMPLE : AGGSPLIT_FINAL_DESERIAL;

	if (!grouping->is_distinct)
		get_agg_clause_costs(root, split, &costs);
	add_path(output, (Path *) create_agg_path(root, output, parts, grouping->target, strategy, split,
											  grouping->clauses, grouping->having, &costs, groups));
}

static Path *
sorted(PlannerInfo *root, RelOptInfo *output, Path *path, List *pathkeys, double limit)
{
	return pathkeys == NIL ? path : (Path *) create_sort_path(root, output, path, pathkeys, limit);
}

void
kluster_combine_groups(PlannerInfo *root, RelOptInfo *output, Path *parts, const KlusterGrouping *grouping,
					   double groups)
{
	if (grouping->clauses == NIL)
	{
		add_combining_path(root, output, parts, AGG_PLAIN, grouping, groups);
		return;
	}
	if (grouping_is_hashable(grouping->clauses))
		add_combining_path(root, output, parts, AGG_HASHED, grouping, groups);
	if (grouping_is_sortable(grouping->clauses))
	{
		List *order = make_pathkeys_for_sortclauses(root, grouping->clauses, root->processed_tlist);

		add_combining_path(root, output, sorted(root, output, parts, order, -1), AGG_SORTED, grouping,
						   groups);
	}
}

static bool
remove_distinct(Node *node, void *context)
{
	if (node == NULL || !IsA(node, Aggref))
		return expression_tree_walker(node, remove_distinct, context);
	((Aggref *) node)->aggdistinct = NIL;
	return false;
}

static List *
further_children(const Plan *plan)
{
	switch (nodeTag(plan))
	{
		case T_Append:
			return ((const Append *) plan)->appendplans;
		case T_MergeAppend:
			return ((const MergeAppend *) plan)->mergeplans;
		case T_SubqueryScan:
			return list_make1(((const SubqueryScan *) plan)->subplan);
		case T_CustomScan:
			return ((const CustomScan *) plan)->custom_plans;
		default:
			return NIL;
	}
}

static void
finish_plan(Plan *plan)
{
	ListCell *cell;

	if (plan == NULL)
		return;
	check_stack_depth();
	if (IsA(plan, Agg) && DO_AGGSPLIT_COMBINE(((Agg *) plan)->aggsplit))
		(void) remove_distinct((Node *) list_make2(plan->targetlist, plan->qual), NULL);
	finish_plan(outerPlan(plan));
	finish_plan(innerPlan(plan));
	foreach(cell, further_children(plan))
		finish_plan(lfirst(cell));
}

void
kluster_finish_combining(PlannedStmt *planned)
{
	ListCell *cell;

	finish_plan(planned->planTree);
	foreach(cell, planned->subplans)
		finish_plan(lfirst(cell));
}

static bool
has_value(const Node *bound)
{
	return bound != NULL && !((const Const *) bound)->constisnull;
}

static int64
value_of(const Node *bound)
{
	return has_value(bound) ? DatumGetInt64(((const Const *) bound)->constvalue) : 0;
}

Node *
kluster_unit_limit(const Query *parse)
{
	int64 rows;

	if (!has_value(parse->limitCount) ||
		pg_add_s64_overflow(value_of(parse->limitCount), value_of(parse->limitOffset), &rows))
		return NULL;
	return (Node *) makeConst(INT8OID, -1, InvalidOid, sizeof(int64), Int64GetDatum(rows), false,
							  FLOAT8PASSBYVAL);
}

/* A sort of so few rows costs little, and unlike a merge it lets all shards work at once. */
Path *
kluster_combine_limits(PlannerInfo *root, RelOptInfo *output, Path *parts, List *pathkeys,
					   const FinalPathExtraData *extra)
{
	const Query *parse = root->parse;
	Path *path = sorted(root, output, parts, pathkeys, extra->limit_tuples);

	path = (Path *) create_projection_path(root, output, path, root->upper_targets[UPPERREL_FINAL]);
	return (Path *) create_limit_path(root, output, path, parse->limitOffset, parse->limitCount,
									  parse->limitOption, extra->offset_est, extra->count_est);
}
