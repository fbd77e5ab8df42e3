/*
 * plan_join.c: joins of tables on the same shard, and of partitioned tables whose partitions are (partitions/spread.h).
 *
 * Shards compute inner and left joins, and semi and anti joins for which an index finds the partners. MySQL has no full join.
 * Statements that lock or change rows are joined by PostgreSQL, because it needs the rows of each table.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/restrictinfo.h"

#include "base/compat.h"
#include "read/expressions/risk.h"
#include "read/joins/sent_join.h"
#include "read/partitions/spread.h"
#include "read/shippable.h"

/* The work of putting a row into a hash table, in rows of a scan. */
#define BUILD_WORK 3

/* In bytes, beside the values of such a row. */
#define BUILD_OVERHEAD 64

/* An index suffers less from wrong estimates. So hashing takes its place only if it is so many times cheaper. */
#define HASHING_GAIN 1.5

/* Another pair of sides gets new paths, one for each partition, only if it is so many times cheaper. */
#define LEAST_GAIN 1.01

/* MySQL joins at most 61 tables, and a lookup adds one for its keys. */
#define MOST_TABLES 60

static bool
is_deliverable(PlannerInfo *root, RelOptInfo *rel)
{
	KlusterRel *info = kluster_sent_rel(root, rel);

	return info != NULL && info->local == NIL;
}

static bool
has_spread_side(const KlusterRel *join)
{
	return kluster_rel(join->outer)->spread != NULL || kluster_rel(join->inner)->spread != NULL;
}

static bool
same_shard(KlusterRel *outer, KlusterRel *inner, uint32 *shard)
{
	*shard = outer->shard == KLUSTER_ALL_SHARDS ? inner->shard : outer->shard;
	return outer->shard == inner->shard || outer->shard == KLUSTER_ALL_SHARDS ||
		   inner->shard == KLUSTER_ALL_SHARDS;
}

static bool
has_plain_columns(Node *expressions)
{
	ListCell *cell;

	foreach(cell, pull_var_clause(expressions, PVC_RECURSE_PLACEHOLDERS))
		if (lfirst_node(Var, cell)->varattno <= 0)
			return false;
	return true;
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
	return has_plain_columns((Node *) join->reltarget->exprs);
}

static bool
is_test(JoinType type)
{
	return type == JOIN_SEMI || type == JOIN_ANTI;
}

/* Divides the conditions of the join; false if the shard cannot evaluate them. */
static bool
take_conditions(PlannerInfo *root, KlusterRel *info, List *restrictions, Relids relids)
{
	ListCell *cell;

	foreach(cell, restrictions)
	{
		RestrictInfo *condition = lfirst_node(RestrictInfo, cell);
		bool decides_match =
			info->type == JOIN_SEMI || (info->type != JOIN_INNER && !RINFO_IS_PUSHED_DOWN(condition, relids));
		Relids visible = decides_match ? bms_union(info->own, kluster_rel(info->inner)->own) : info->own;
		bool ships = kluster_ships_restriction(visible, condition) &&
					 kluster_may_compute_early(root, visible, condition->clause);

		if (condition->pseudoconstant ||
			bms_overlap(condition->clause_relids, bms_difference(relids, visible)))
			return false;
		if (decides_match)
		{
			if (!ships)
				return false;
			info->on = lappend(info->on, condition);
		}
		else if (ships)
			info->remote = lappend(info->remote, condition);
		else if (has_plain_columns((Node *) condition->clause))
			info->local = lappend(info->local, condition);
		else
			return false;
	}
	/* A condition that stays here may be there to keep rows from one that can fail. */
	foreach(cell, info->local == NIL ? NIL : restrictions)
		if (list_member_ptr(info->remote, lfirst(cell)) &&
			kluster_may_fail(info->own, lfirst_node(RestrictInfo, cell)->clause))
			return false;
	return true;
}

static Relids
hidden_in(RelOptInfo *rel)
{
	return bms_difference(rel->relids, kluster_rel(rel)->own);
}

/* NULL if the shard cannot compute the join. */
static KlusterRel *
joined(PlannerInfo *root, RelOptInfo *join, KlusterRel sides, List *restrictions)
{
	KlusterRel *info = palloc(sizeof(KlusterRel));
	Relids hidden =
		bms_union(hidden_in(sides.outer), is_test(sides.type) ? sides.inner->relids : hidden_in(sides.inner));

	*info = sides;
	info->own = bms_difference(join->relids, hidden);
	info->remote = list_copy(kluster_rel(info->outer)->remote);
	/* Except in an inner join, conditions on the inner side determine which rows match, not which rows are returned. */
	if (info->type == JOIN_INNER)
		info->remote = list_concat(info->remote, kluster_rel(info->inner)->remote);
	else
		info->on = list_copy(kluster_rel(info->inner)->remote);
	if (!delivers_columns(root, join) ||
		bms_overlap(pull_varnos(root, (Node *) join->reltarget->exprs), hidden) ||
		!take_conditions(root, info, restrictions, join->relids))
		return NULL;
	if (!has_spread_side(info))
		return info;
	info->shard = KLUSTER_SEVERAL_SHARDS;
	info->spread = kluster_spread_join(root, info);
	return info->spread == NULL ? NULL : info;
}

/* How often the shards read a side: a mirrored table once for each partition that it is joined with. */
static double
repetitions(RelOptInfo *join, RelOptInfo *side)
{
	return (double) kluster_units_of(kluster_rel(join)) / kluster_units_of(kluster_rel(side));
}

static bool
has_equality(List *restrictions)
{
	ListCell *cell;

	foreach(cell, restrictions)
		if (OidIsValid(lfirst_node(RestrictInfo, cell)->hashjoinoperator))
			return true;
	return false;
}

/* The shard reads the inner side, and looks each row up among the outer ones. Without an equality it compares all pairs. */
static double
hashing_work(RelOptInfo *join, const KlusterRel *sides, List *restrictions)
{
	double outer_rows = sides->outer->rows * repetitions(join, sides->outer);
	double inner_rows = sides->inner->rows * repetitions(join, sides->inner);
	double pairs =
		has_equality(restrictions) ? 0 : outer_rows * inner_rows / kluster_units_of(kluster_rel(join));

	return kluster_rel(sides->inner)->scanned * repetitions(join, sides->inner) + outer_rows * BUILD_WORK +
		   inner_rows + Max(join->rows, pairs);
}

/* A hint that forbids indexes also forbids those for the table's own conditions. */
static bool
may_hash_despite_index(const KlusterRel *sides)
{
	RelOptInfo *inner = kluster_stored_rel(sides->inner, NULL);
	double rows = sides->outer->rows / kluster_units_of(kluster_rel(sides->outer));

	return sides->type == JOIN_INNER && !kluster_rel(inner)->is_one_row &&
		   kluster_rel(inner)->scanned >= inner->tuples &&
		   rows * (sides->outer->reltarget->width + BUILD_OVERHEAD) <= work_mem * 1024.0;
}

/* Chooses the method of `sides`. `probing`: see kluster_probing_work(). */
static double
work_of(RelOptInfo *join, KlusterRel *sides, double probing, List *restrictions)
{
	double outers = repetitions(join, sides->outer);
	double hashing = hashing_work(join, sides, restrictions);

	sides->method = probing < 0 ? KLUSTER_HASHING
					: hashing * HASHING_GAIN < probing * outers && may_hash_despite_index(sides)
						? KLUSTER_HASHING_DESPITE_INDEX
						: KLUSTER_PROBING;
	return kluster_rel(sides->outer)->scanned * outers +
		   (sides->method == KLUSTER_PROBING ? probing * outers : hashing);
}

static void
note_leader(PlannerInfo *root, RelOptInfo *join, const KlusterRel *sides, double probing)
{
	KlusterRel *info = kluster_rel(join);
	const KlusterLeader *leader =
		root->limit_tuples > 0 && probing >= 0 ? kluster_leader_of(root, sides->outer) : NULL;
	double work = leader == NULL ? 0 : (leader->work + probing) * repetitions(join, sides->outer);

	if (leader == NULL || (info->leader != NULL && info->leader->work <= work))
		return;
	info->leader = palloc(sizeof(KlusterLeader));
	*info->leader =
		(KlusterLeader){leader->table, work,
						lappend(list_copy(leader->lookups), list_make2(sides->inner, sides->outer))};
}

static void
add_join_path(PlannerInfo *root, RelOptInfo *join, List *pathkeys)
{
	const KlusterRel *info = kluster_rel(join);
	ForeignPath *path = kluster_join_path(root, join, pathkeys);

	kluster_cost(&path->path, info->scanned, join->rows);
	if (pathkeys != NIL)
	{
		Path sorting;

		/* The first row comes when all are sorted. */
		kluster_cost(&sorting, info->scanned + join->rows, 0);
		kluster_cost(&path->path, info->scanned + join->rows, join->rows);
		path->path.startup_cost = sorting.total_cost;
	}
	add_path(join, kluster_sent_path(root, join, path));
}

/* Since PostgreSQL 16, outer joins have numbers among those of the tables. */
static int
tables_in(PlannerInfo *root, const RelOptInfo *join)
{
	int count = 0;

	for (int table = -1; (table = bms_next_member(join->relids, table)) >= 0;)
		count += root->simple_rel_array[table] != NULL;
	return count;
}

static bool
may_send(PlannerInfo *root, RelOptInfo *join, const KlusterRel *sides)
{
	return (sides->type == JOIN_INNER || sides->type == JOIN_LEFT || is_test(sides->type)) &&
		   bms_is_empty(join->lateral_relids) && root->parse->commandType == CMD_SELECT &&
		   root->rowMarks == NIL && tables_in(root, join) <= MOST_TABLES &&
		   is_deliverable(root, sides->outer) && is_deliverable(root, sides->inner);
}

/* The first pair of sides gives the text, and the best one the costs. */
static void
add_join_paths(PlannerInfo *root, RelOptInfo *join, KlusterRel *sides, List *restrictions)
{
	double probing = kluster_probing_work(root, sides->outer, sides->inner, sides->type);
	KlusterRel *info;
	double work;

	if (is_test(sides->type) && probing < 0)
		return;
	if (join->fdw_private == NULL)
		join->fdw_private = joined(root, join, *sides, restrictions);
	if ((info = kluster_rel(join)) == NULL)
		return;
	/* MySQL adds one table at a time to an inner join. */
	if (info->best_outer != NULL && sides->type == JOIN_INNER && kluster_rel(sides->inner)->table == NULL)
		return;
	note_leader(root, join, sides, probing);
	work = work_of(join, sides, probing, restrictions);
	if (info->best_outer != NULL && work * LEAST_GAIN >= info->scanned)
		return;
	info->scanned = work;
	info->best_outer = sides->outer;
	info->best_inner = sides->inner;
	info->method = sides->method;
	add_join_path(root, join, NIL);
	if (kluster_units_of(info) == 1 && kluster_ships_pathkeys(root, join, root->query_pathkeys))
		add_join_path(root, join, root->query_pathkeys);
}

void
kluster_get_join_paths(PlannerInfo *root, RelOptInfo *join, RelOptInfo *outer, RelOptInfo *inner,
					   JoinType type, JoinPathExtraData *extra)
{
	KlusterRel sides = {.outer = outer, .inner = inner, .type = type};

	if (may_send(root, join, &sides) && same_shard(kluster_rel(outer), kluster_rel(inner), &sides.shard))
		add_join_paths(root, join, &sides, extra->restrictlist);
}

void
kluster_get_spread_join_paths(PlannerInfo *root, RelOptInfo *join, RelOptInfo *outer, RelOptInfo *inner,
							  JoinType type, JoinPathExtraData *extra)
{
	KlusterRel sides = {.outer = outer, .inner = inner, .type = type};

	if (join->fdwroutine == NULL && !IS_OTHER_REL(join) && may_send(root, join, &sides) &&
		has_spread_side(&sides))
		add_join_paths(root, join, &sides, extra->restrictlist);
}
