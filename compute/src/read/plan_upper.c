/*
 * plan_upper.c: groups, aggregates, DISTINCT, and limits of sorted results.
 */
#include "postgres.h"

#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/tlist.h"
#include "utils/selfuncs.h"

#include "base/compat.h"
#include "read/expressions/grouping.h"
#include "read/expressions/risk.h"
#include "read/joins/sent_join.h"
#include "read/partitions/combine.h"
#include "read/shippable.h"

/*
 * A shard removes duplicates more slowly than PostgreSQL. So without aggregates it groups rows only if this many rows
 * become one.
 */
#define ROWS_OF_GROUP 10

/* A join in the order of an index may be so much more work than one with a sort, because it does not suffer if it has more rows. */
#define LEADER_TOLERANCE 2

static bool
add_target(KlusterRel *info, Expr *expression)
{
	if (tlist_member(expression, info->targets) == NULL)
		info->targets = add_to_flat_tlist(info->targets, list_make1(expression));
	return true;
}

static bool
groups_by(KlusterRel *info, Expr *expression)
{
	if (!kluster_ships_grouping(info->own, expression) || kluster_is_parameter(info->own, expression))
		return false;
	info->groups = lappend(info->groups, expression);
	return add_target(info, expression);
}

/*
 * Collects the parts of an expression over groups. Returns true if the shard cannot deliver one. PostgreSQL allows columns beside
 * the grouping expressions if a grouped primary key determines them, so any row of a group has their values.
 */
static bool
lacks_part(Node *node, void *context)
{
	KlusterRel *info = context;

	if (node == NULL || tlist_member((Expr *) node, info->targets) != NULL)
		return false;
	if (IsA(node, Aggref))
		return !kluster_ships_aggregate(info->own, (Aggref *) node) || !add_target(info, (Expr *) node);
	if (IsA(node, Var))
		return ((Var *) node)->varattno <= 0 || !bms_is_member(((Var *) node)->varno, info->own) ||
			   !add_target(info, (Expr *) node);
	return IsA(node, GroupingFunc) || expression_tree_walker(node, lacks_part, context);
}

/* The shard's statement for the groups of `input`. NULL if it cannot compute them. */
static KlusterRel *
grouped(PlannerInfo *root, RelOptInfo *input, const KlusterGrouping *grouping)
{
	KlusterRel *below = kluster_sent_rel(root, input);
	KlusterRel *info;
	ListCell *cell;

	if (below == NULL || below->local != NIL || root->parse->groupingSets != NIL ||
		root->parse->hasTargetSRFs || kluster_is_locked(root, below->own) || below->is_grouped)
		return NULL;
	info = palloc0(sizeof(KlusterRel));
	info->shard = below->shard;
	info->spread = below->spread;
	info->own = below->own;
	info->below = input;
	info->is_grouped = true;
	info->scanned = below->scanned;
	foreach(cell, grouping->keys)
		if (!groups_by(info, lfirst(cell)))
			return NULL;
	return lacks_part((Node *) grouping->target->exprs, info) ||
				   lacks_part((Node *) grouping->having, info) || info->targets == NIL ||
				   kluster_risk_in(root, info->own, (Node *) info->targets) >= KLUSTER_UNCAUGHT_ERROR
			   ? NULL
			   : info;
}

static bool
is_worth_grouping(PlannerInfo *root, const KlusterRel *info, double delivered)
{
	return root->parse->hasAggs || delivered * ROWS_OF_GROUP <= info->below->rows;
}

/*
 * MySQL looks for the columns of HAVING among the results, which may have another form. So only aggregates may have columns. Another
 * condition may be there to keep groups from one that can fail.
 */
static bool
checks_groups_by(const KlusterRel *info, Expr *condition, bool is_alone)
{
	ListCell *cell;

	foreach(cell, pull_var_clause((Node *) condition, PVC_INCLUDE_AGGREGATES | PVC_RECURSE_PLACEHOLDERS))
		if (!IsA(lfirst(cell), Aggref))
			return false;
	return kluster_ships_condition(info->own, condition) &&
		   (is_alone || !kluster_may_fail(info->own, condition));
}

static void
add_complete_groups(PlannerInfo *root, KlusterRel *info, RelOptInfo *output, const KlusterGrouping *grouping,
					double groups)
{
	ForeignPath *path;
	ListCell *cell;

	if (!is_worth_grouping(root, info, groups))
		return;
	foreach(cell, grouping->having)
		if (info->groups != NIL && checks_groups_by(info, lfirst(cell), list_length(grouping->having) == 1) &&
			kluster_may_compute_early(root, info->own, lfirst(cell)))
			info->having = lappend(info->having, lfirst(cell));
		else
			info->local = lappend(info->local, lfirst(cell));
	groups = clamp_row_est(groups * clauselist_selectivity(root, info->having, 0, JOIN_INNER, NULL));
	output->fdw_private = info;
	path = kluster_upper_path(root, output, grouping->target, groups, NIL, NIL);
	info->scanned += kluster_grouping_work(info);
	kluster_cost(&path->path, info->scanned, groups);
	add_path(output, kluster_sent_path(root, output, path));
}

/* No order or limit may follow these groups on the shards, so `output` does not get them. */
static void
add_partial_groups(PlannerInfo *root, KlusterRel *info, RelOptInfo *output, const KlusterGrouping *grouping,
				   double groups)
{
	double delivered = Min(groups * kluster_units_of(info), Max(info->below->rows, groups));
	RelOptInfo *parts = makeNode(RelOptInfo);
	ForeignPath *path;

	if (!is_worth_grouping(root, info, delivered) || !kluster_split_aggregates(root, info))
		return;
	*parts = *output;
	parts->fdw_private = info;
	path =
		kluster_upper_path(root, output, kluster_partial_target(root, info, grouping), delivered, NIL, NIL);
	kluster_cost(&path->path, info->scanned + kluster_grouping_work(info), delivered);
	kluster_combine_groups(root, output, kluster_sent_path(root, parts, path), grouping, groups);
}

/* Without GROUP BY each unit returns a row, even if it has none of its own. */
static void
add_group_paths(PlannerInfo *root, RelOptInfo *input, RelOptInfo *output, const KlusterGrouping *grouping)
{
	KlusterRel *info = output->fdw_private == NULL ? grouped(root, input, grouping) : NULL;
	double groups = 1;

	if (info == NULL)
		return;
	if (info->groups != NIL)
		groups = estimate_num_groups(root, info->groups, input->rows, NULL, NULL);
	if (kluster_units_of(info) == 1 ||
		(info->groups != NIL && kluster_keeps_together(root, kluster_rel(input), info->groups)))
		add_complete_groups(root, info, output, grouping, groups);
	else
		add_partial_groups(root, info, output, grouping, groups);
}

/* Is it a partition of a table whose groups are planned for all partitions at once? */
static bool
belongs_to_spread(PlannerInfo *root, const RelOptInfo *rel)
{
	return rel->reloptkind == RELOPT_OTHER_MEMBER_REL &&
		   kluster_sent_rel(root, find_base_rel(root, bms_singleton_member(rel->top_parent_relids))) != NULL;
}

/*
 * If each partition has its own groups, PostgreSQL can neither leave some out during the execution, nor read several at once. So this
 * plan must lose.
 */
static void
avoid_paths(RelOptInfo *output)
{
	ListCell *cell;

	foreach(cell, output->pathlist)
	{
		Path *path = lfirst(cell);

		path->startup_cost += disable_cost;
		path->total_cost += disable_cost;
	}
}

/* `is_partial`: the groups of one partition, which PostgreSQL combines with those of the others before it checks HAVING. */
static void
add_aggregate_paths(PlannerInfo *root, RelOptInfo *input, RelOptInfo *output, GroupPathExtraData *extra,
					bool is_partial)
{
	KlusterGrouping grouping = {
		.clauses = root->parse->groupClause,
		.keys = get_sortgrouplist_exprs(root->parse->groupClause, extra->targetList),
		.target = output->reltarget,
		.having = is_partial ? NIL : (List *) extra->havingQual,
	};

	if (belongs_to_spread(root, input) || kluster_is_pruned_later(root, input))
		avoid_paths(output);
	else if (!is_partial || extra->patype == PARTITIONWISE_AGGREGATE_PARTIAL)
		add_group_paths(root, input, output, &grouping);
}

static void
add_distinct_paths(PlannerInfo *root, RelOptInfo *input, RelOptInfo *output)
{
	KlusterGrouping grouping = {
		.is_distinct = true,
		.clauses = root->parse->distinctClause,
		.keys = get_sortgrouplist_exprs(root->parse->distinctClause, root->processed_tlist),
		.target = root->upper_targets[UPPERREL_DISTINCT],
	};

	if (!root->parse->hasDistinctOn)
		add_group_paths(root, input, output, &grouping);
}

/* Adds no path yet, but records the order for a limit above. */
static void
note_order(PlannerInfo *root, RelOptInfo *input, RelOptInfo *output)
{
	KlusterRel *info;

	if (input->fdw_private == NULL || kluster_rel(input)->local != NIL ||
		!kluster_ships_pathkeys(root, input, root->sort_pathkeys))
		return;
	info = palloc0(sizeof(KlusterRel));
	info->unordered = input;
	output->fdw_private = info;
}

static bool
is_constant_limit(Node *limit)
{
	Const *constant = (Const *) limit;

	return limit == NULL ||
		   (IsA(limit, Const) && (constant->constisnull || DatumGetInt64(constant->constvalue) >= 0));
}

/* The relation to which the limit is applied, with the columns that the statement returns. */
static KlusterRel *
limited(PlannerInfo *root, RelOptInfo *input, RelOptInfo *output)
{
	KlusterRel *from = kluster_rel(input);
	KlusterRel *info = palloc0(sizeof(KlusterRel));
	ListCell *cell;

	*info = *from;
	if (from->is_grouped)
		return info;
	info->table = NULL;
	info->below = input;
	foreach(cell,
			pull_var_clause((Node *) root->upper_targets[UPPERREL_FINAL]->exprs, PVC_RECURSE_PLACEHOLDERS))
	{
		if (lfirst_node(Var, cell)->varattno <= 0)
			return NULL;
		add_target(info, lfirst(cell));
	}
	return info;
}

/* Upper relations have row estimates only in their paths. */
static double
limited_rows(RelOptInfo *input, const FinalPathExtraData *extra)
{
	double rows = input->pathlist == NIL ? input->rows : ((Path *) linitial(input->pathlist))->rows;

	return extra->count_est > 0 ? Min(rows, (double) extra->count_est) : rows;
}

/* The work of the shard for the first rows of a join or of groups. Chooses the leader of a join, if it has a good one. */
static double
limited_work(RelOptInfo *input, List *pathkeys, const FinalPathExtraData *extra, KlusterLimit *limit)
{
	const KlusterRel *info = kluster_rel(input);
	double needed = ((double) extra->count_est + extra->offset_est) * kluster_units_of(info);
	double share = extra->count_est > 0 ? Min(1, needed / Max(input->rows, 1)) : 1;

	if (pathkeys == NIL)
		return info->is_grouped ? limited_rows(input, extra) : info->scanned * share;
	if (info->leader == NULL || info->leader->work * share > info->scanned * LEADER_TOLERANCE)
		return info->scanned;
	limit->leader = info->leader;
	return Min(info->leader->work * share, info->scanned);
}

/* Each unit returns as many rows as the query could need of it. */
static void
add_limits_of_units(PlannerInfo *root, RelOptInfo *input, RelOptInfo *output, List *pathkeys,
					const FinalPathExtraData *extra)
{
	KlusterRel *info = kluster_rel(output);
	KlusterLimit *limit = palloc0(sizeof(KlusterLimit));
	PathTarget *target = set_pathtarget_cost_width(root, make_pathtarget_from_tlist(info->targets));
	double rows = Min(((Path *) linitial(input->pathlist))->rows,
					  ((double) extra->count_est + extra->offset_est) * kluster_units_of(info));
	ForeignPath *path;
	Path *combined;

	limit->count = kluster_unit_limit(root->parse);
	if (limit->count == NULL)
		return;
	info->order = pathkeys;
	path = kluster_upper_path(root, output, target, rows, NIL, list_make1(limit));
	kluster_cost(&path->path, limited_work(input, pathkeys, extra, limit), rows);
	combined = kluster_combine_limits(root, output, kluster_sent_path(root, output, path), pathkeys, extra);
	/* The first unit is enough. Less than a Limit node above statements for which the shards would not stop. */
	if (pathkeys == NIL)
	{
		combined->startup_cost = path->path.startup_cost - cpu_tuple_cost;
		combined->total_cost = path->path.total_cost - cpu_tuple_cost;
	}
	add_path(output, combined);
}

static void
add_final_paths(PlannerInfo *root, RelOptInfo *input, RelOptInfo *output, FinalPathExtraData *extra)
{
	Query *parse = root->parse;
	List *pathkeys = NIL;
	KlusterRel *info;
	KlusterLimit *limit;
	ForeignPath *path;

	if (!extra->limit_needed || parse->commandType != CMD_SELECT || root->rowMarks != NIL ||
		parse->hasTargetSRFs || parse->limitOption != LIMIT_OPTION_COUNT || input->fdw_private == NULL ||
		!is_constant_limit(parse->limitCount) || !is_constant_limit(parse->limitOffset))
		return;
	if (kluster_rel(input)->unordered != NULL)
	{
		input = kluster_rel(input)->unordered;
		pathkeys = root->sort_pathkeys;
	}
	/* The partitions of a single table have limits of their own, and can use all indexes for them. */
	if (kluster_rel(input)->local != NIL ||
		(kluster_rel(input)->table != NULL && kluster_rel(input)->spread != NULL) ||
		(info = limited(root, input, output)) == NULL)
		return;
	output->fdw_private = info;
	if (kluster_units_of(info) > 1)
	{
		add_limits_of_units(root, input, output, pathkeys, extra);
		return;
	}
	/* PostgreSQL computes the columns of the rows that it skips. */
	if (parse->limitOffset != NULL && contain_volatile_functions((Node *) parse->targetList))
		return;
	limit = palloc0(sizeof(KlusterLimit));
	limit->count = parse->limitCount;
	limit->offset = parse->limitOffset;
	path = kluster_upper_path(root, output, root->upper_targets[UPPERREL_FINAL], limited_rows(input, extra),
							  pathkeys, list_make1(limit));
	kluster_cost(&path->path, limited_work(input, pathkeys, extra, limit), limited_rows(input, extra));
	/* Less than a Limit node above the same statement, for which the shard would not stop. */
	path->path.startup_cost -= cpu_tuple_cost;
	path->path.total_cost -= cpu_tuple_cost;
	if (kluster_rel(input)->table != NULL && !kluster_route_limit(input, path, extra))
		return;
	add_path(output, kluster_sent_path(root, output, path));
}

void
kluster_get_upper_paths(PlannerInfo *root, UpperRelationKind stage, RelOptInfo *input, RelOptInfo *output,
						void *extra)
{
	if (stage == UPPERREL_GROUP_AGG || stage == UPPERREL_PARTIAL_GROUP_AGG)
		add_aggregate_paths(root, input, output, extra, stage == UPPERREL_PARTIAL_GROUP_AGG);
	else if (stage == UPPERREL_DISTINCT)
		add_distinct_paths(root, input, output);
	else if (stage == UPPERREL_ORDERED)
		note_order(root, input, output);
	else if (stage == UPPERREL_FINAL)
		add_final_paths(root, input, output, extra);
}

void
kluster_get_spread_upper_paths(PlannerInfo *root, UpperRelationKind stage, RelOptInfo *input,
							   RelOptInfo *output, void *extra)
{
	if (input != NULL && input->fdwroutine == NULL && !IS_OTHER_REL(input) &&
		stage != UPPERREL_PARTIAL_GROUP_AGG)
		kluster_get_upper_paths(root, stage, input, output, extra);
}
