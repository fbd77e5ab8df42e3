/*
 * plan_join.c: joins of tables on the same shard.
 *
 * Shards compute inner and left joins. MySQL has no full join, and the planner handles semi-joins itself.
 * Statements that lock or change rows are joined by PostgreSQL, because it needs the rows of each table.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/restrictinfo.h"

#include "base/compat.h"
#include "read/joins/lookup_cost.h"
#include "read/relation.h"
#include "read/shippable.h"

static bool
is_deliverable(RelOptInfo *rel)
{
	KlusterRel *info = rel->fdw_private;

	return info != NULL && info->local == NIL;
}

static bool
same_shard(KlusterRel *outer, KlusterRel *inner, uint32 *shard)
{
	*shard = outer->shard == KLUSTER_ALL_SHARDS ? inner->shard : outer->shard;
	return outer->shard == inner->shard || outer->shard == KLUSTER_ALL_SHARDS ||
		   inner->shard == KLUSTER_ALL_SHARDS;
}

/* Are all needed columns plain columns of the tables? */
static bool
delivers_columns(PlannerInfo *root, RelOptInfo *join)
{
	/* Placeholders name partitioned tables, not their partitions. */
	Relids relids = IS_OTHER_REL(join) ? join->top_parent_relids : join->relids;
	ListCell *cell;

	foreach(cell, root->placeholder_list)
	{
		PlaceHolderInfo *placeholder = lfirst(cell);

		if (bms_is_subset(placeholder->ph_eval_at, relids))
			return false;
	}
	foreach(cell, pull_var_clause((Node *) join->reltarget->exprs, PVC_RECURSE_PLACEHOLDERS))
		if (lfirst_node(Var, cell)->varattno <= 0)
			return false;
	return true;
}

/* Divides the conditions of the join; false if the shard cannot evaluate them. */
static bool
take_conditions(KlusterRel *info, List *restrictions, Relids relids)
{
	ListCell *cell;

	foreach(cell, restrictions)
	{
		RestrictInfo *condition = lfirst_node(RestrictInfo, cell);
		bool ships = kluster_ships_condition(info->own, condition->clause);

		if (condition->pseudoconstant)
			return false;
		if (info->is_left && !RINFO_IS_PUSHED_DOWN(condition, relids))
		{
			if (!ships)
				return false;
			info->on = lappend(info->on, condition);
		}
		else if (ships)
			info->remote = lappend(info->remote, condition);
		else
			info->local = lappend(info->local, condition);
	}
	return true;
}

static KlusterRel *
joined(RelOptInfo *join, RelOptInfo *outer, RelOptInfo *inner, JoinType type)
{
	KlusterRel *info = palloc0(sizeof(KlusterRel));

	info->own = join->relids;
	info->outer = outer;
	info->inner = inner;
	info->is_left = type == JOIN_LEFT;
	info->scanned = kluster_rel(outer)->scanned + kluster_rel(inner)->scanned;
	info->remote = list_copy(kluster_rel(outer)->remote);
	/*
	 * In a left join, conditions on the inner side determine which rows match, not which rows are returned.
	 */
	if (info->is_left)
		info->on = list_copy(kluster_rel(inner)->remote);
	else
		info->remote = list_concat(info->remote, kluster_rel(inner)->remote);
	return info;
}

void
kluster_get_join_paths(PlannerInfo *root, RelOptInfo *join, RelOptInfo *outer, RelOptInfo *inner,
					   JoinType type, JoinPathExtraData *extra)
{
	KlusterRel *info;
	ForeignPath *path;
	uint32 shard;

	if (join->fdw_private != NULL || (type != JOIN_INNER && type != JOIN_LEFT) ||
		!bms_is_empty(join->lateral_relids) || root->parse->commandType != CMD_SELECT ||
		root->rowMarks != NIL || !is_deliverable(outer) || !is_deliverable(inner) ||
		!same_shard(kluster_rel(outer), kluster_rel(inner), &shard) || !delivers_columns(root, join))
		return;
	info = joined(join, outer, inner, type);
	info->shard = shard;
	if (!take_conditions(info, extra->restrictlist, join->relids))
		return;
	join->fdw_private = info;
	path = kluster_join_path(root, join, NIL);
	kluster_cost(&path->path, info->scanned + join->rows, join->rows);
	kluster_share_round_trip(root, &path->path, info->remote);
	add_path(join, (Path *) path);
	if (!kluster_ships_pathkeys(root, join, root->query_pathkeys))
		return;
	path = kluster_join_path(root, join, root->query_pathkeys);
	kluster_cost(&path->path, info->scanned + join->rows * 2, join->rows);
	kluster_share_round_trip(root, &path->path, info->remote);
	add_path(join, (Path *) path);
}
