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
#include "read/joins/lookup_cost.h"
#include "read/joins/sent_join.h"
#include "read/relation.h"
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

/* Collects the parts of an expression over groups: aggregates and grouping expressions. */
static bool
takes_parts(KlusterRel *info, Node *expression)
{
	ListCell *cell;

	if (tlist_member((Expr *) expression, info->targets) != NULL)
		return true;
	foreach(cell, pull_var_clause(expression, PVC_INCLUDE_AGGREGATES | PVC_RECURSE_PLACEHOLDERS))
	{
		Expr *part = lfirst(cell);

		if (IsA(part, Aggref))
		{
			if (!kluster_ships_aggregate(info->own, (Aggref *) part))
				return false;
			add_target(info, part);
		}
		else if (tlist_member(part, info->targets) == NULL)
			return false;
	}
	return true;
}

/* What the query asks of groups. For a partition, all expressions have the columns of this partition. */
typedef struct Grouping
{
	List *keys;
	PathTarget *target;
	List *having;
} Grouping;

static bool
takes_groups(KlusterRel *info, const Grouping *grouping)
{
	ListCell *cell;

	foreach(cell, grouping->keys)
		if (!groups_by(info, lfirst(cell)))
			return false;
	foreach(cell, grouping->target->exprs)
		if (!takes_parts(info, lfirst(cell)))
			return false;
	foreach(cell, grouping->having)
		if (!takes_parts(info, lfirst(cell)))
			return false;
	info->local = grouping->having;
	return true;
}

static void
add_group_path(PlannerInfo *root, RelOptInfo *input, RelOptInfo *output, const Grouping *grouping)
{
	KlusterRel *below = input->fdw_private;
	KlusterRel *info;
	ForeignPath *path;
	double groups = 1;

	if (below == NULL || below->local != NIL || root->parse->groupingSets != NIL ||
		root->parse->hasTargetSRFs || kluster_is_locked(root, below->own) || below->is_grouped ||
		output->fdw_private != NULL)
		return;
	info = palloc0(sizeof(KlusterRel));
	info->shard = below->shard;
	info->own = below->own;
	info->below = input;
	info->is_grouped = true;
	info->scanned = below->scanned;
	if (!takes_groups(info, grouping) || info->targets == NIL)
		return;
	if (info->groups != NIL)
		groups = estimate_num_groups(root, info->groups, input->rows, NULL, NULL);
	if (!root->parse->hasAggs && groups * ROWS_OF_GROUP > input->rows)
		return;
	output->fdw_private = info;
	path = kluster_upper_path(root, output, grouping->target, groups, NIL, NIL);
	kluster_cost(&path->path, info->scanned, groups);
	kluster_share_round_trip(root, &path->path, below->remote);
	add_path(output, (Path *) path);
}

/* PostgreSQL cannot leave out partitions during the execution if each has its own groups. So this plan must lose. */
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
	Grouping grouping = {
		.keys = get_sortgrouplist_exprs(root->parse->groupClause, extra->targetList),
		.target = output->reltarget,
		.having = is_partial ? NIL : (List *) extra->havingQual,
	};

	if (kluster_is_pruned_later(root, input))
		avoid_paths(output);
	else if (!is_partial || extra->patype == PARTITIONWISE_AGGREGATE_PARTIAL)
		add_group_path(root, input, output, &grouping);
}

static void
add_distinct_paths(PlannerInfo *root, RelOptInfo *input, RelOptInfo *output)
{
	Grouping grouping = {
		.keys = get_sortgrouplist_exprs(root->parse->distinctClause, root->processed_tlist),
		.target = root->upper_targets[UPPERREL_DISTINCT],
	};

	if (!root->parse->hasDistinctOn)
		add_group_path(root, input, output, &grouping);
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
	double share = extra->count_est > 0
					   ? Min(1, ((double) extra->count_est + extra->offset_est) / Max(input->rows, 1))
					   : 1;

	if (pathkeys == NIL)
		return info->is_grouped ? limited_rows(input, extra) : info->scanned * share;
	if (info->leader == NULL || info->leader->work * share > info->scanned * LEADER_TOLERANCE)
		return info->scanned;
	limit->leader = info->leader;
	return Min(info->leader->work * share, info->scanned);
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
	if (kluster_rel(input)->local != NIL || (info = limited(root, input, output)) == NULL)
		return;
	limit = palloc0(sizeof(KlusterLimit));
	limit->count = parse->limitCount;
	limit->offset = parse->limitOffset;
	output->fdw_private = info;
	path = kluster_upper_path(root, output, root->upper_targets[UPPERREL_FINAL], limited_rows(input, extra),
							  pathkeys, list_make1(limit));
	kluster_cost(&path->path, limited_work(input, pathkeys, extra, limit), limited_rows(input, extra));
	/* Less than a Limit node above the same statement, for which the shard would not stop. */
	path->path.startup_cost -= cpu_tuple_cost;
	path->path.total_cost -= cpu_tuple_cost;
	if (kluster_rel(input)->table != NULL && !kluster_route_limit(input, path, extra))
		return;
	kluster_share_round_trip(root, &path->path, kluster_rel(info->below)->remote);
	add_path(output, (Path *) path);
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
