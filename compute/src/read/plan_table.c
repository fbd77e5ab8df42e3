/*
 * plan_table.c: size estimates and paths of a single table.
 */
#include "postgres.h"

#include "nodes/nodeFuncs.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/restrictinfo.h"
#include "parser/parsetree.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "read/expressions/risk.h"
#include "read/expressions/subquery.h"
#include "read/snapshot_rows.h"
#include "read/statistics/estimate.h"
#include "read/indexes/portion_plan.h"
#include "read/relation.h"
#include "read/system_column.h"
#include "read/row_identity.h"
#include "read/shippable.h"

/* Cost of a round trip to a shard, in the planner's unit. */
#define ROUND_TRIP_COST 25.0

/* Cost of sending a row over the network. */
#define TRANSFER_COST 0.02

/* Cost of a row that the shard reads. */
#define REMOTE_ROW_COST 0.005

/* How much more a shard needs for rows that it also sorts. */
#define SORT_FACTOR 1.2

/* The rows that a shard sends ahead of the scan, and that are stored or skipped if the query does not need them. */
#define ROWS_AHEAD 10000

/* Cost of the snapshot for portions. */
#define PORTIONS_COST 5.0

/* They read rows again. But estimates of what a LIMIT needs are poor, so this is just enough for the planner to tell a difference. */
#define PORTIONS_FACTOR 1.02

/* Cost of two ranges in a scan that runs for each row of another one: a request takes fewer of its runs. */
#define RANGES_COST 0.3

/* Cost of a row that is kept so that it can be locked later (locking/candidates.h). */
#define LOCKED_ROW_COST 0.05

void
kluster_cost(Path *path, double scanned, double delivered)
{
	path->rows = delivered;
	path->startup_cost = ROUND_TRIP_COST;
	path->total_cost = ROUND_TRIP_COST + scanned * REMOTE_ROW_COST + delivered * TRANSFER_COST;
}

bool
kluster_is_locked(PlannerInfo *root, Relids own)
{
	ListCell *cell;

	if (root->parse->commandType != CMD_INSERT && bms_overlap(root->all_result_relids, own))
		return true;
	foreach(cell, root->rowMarks)
	{
		PlanRowMark *mark = lfirst_node(PlanRowMark, cell);

		if (mark->strength != LCS_NONE && bms_is_member(mark->rti, own))
			return true;
	}
	return false;
}

AttrNumber
kluster_bound_column(Relids own, Expr *condition)
{
	OpExpr *operation = (OpExpr *) condition;

	/* A condition without columns is sent as a value, whatever its operator is. */
	if (!IsA(condition, OpExpr) || list_length(operation->args) != 2 || kluster_is_value(own, condition) ||
		!kluster_ships_condition(own, condition) ||
		strcmp(kluster_operator_spelling(operation->opno).text, "=") != 0)
		return 0;
	for (int side = 0; side < 2; side++)
	{
		Node *column = strip_implicit_coercions(list_nth(operation->args, side));
		Node *other = list_nth(operation->args, 1 - side);

		if (IsA(column, Var) && bms_is_member(((Var *) column)->varno, own) &&
			!bms_overlap(pull_varnos(NULL, other), own))
			return ((Var *) column)->varattno;
	}
	return 0;
}

/* Do the conditions match at most one row, because they contain the whole primary key? */
static bool
is_one_row(RelOptInfo *rel, Oid relation, List *conditions)
{
	Bitmapset *keys = kluster_key_columns(relation);
	ListCell *cell;

	if (bms_is_empty(keys))
		return false;
	foreach(cell, conditions)
	{
		AttrNumber column = kluster_bound_column(rel->relids, lfirst_node(RestrictInfo, cell)->clause);

		if (column > 0)
			keys = bms_del_member(keys, column);
	}
	return bms_is_empty(keys);
}

bool
kluster_is_lookup(RelOptInfo *rel, Oid relation, List *conditions)
{
	ListCell *cell;

	foreach(cell, conditions)
		if (kluster_bound_column(rel->relids, lfirst_node(RestrictInfo, cell)->clause) == 0)
			return false;
	return is_one_row(rel, relation, conditions);
}

static bool
is_sendable(PlannerInfo *root, RelOptInfo *rel, Expr *condition)
{
	return kluster_ships_condition(rel->relids, condition) &&
		   kluster_may_compute_early(root, rel->relids, condition);
}

/* Must PostgreSQL check another condition before this one? */
static bool
comes_too_early(PlannerInfo *root, RelOptInfo *rel, const RestrictInfo *condition)
{
	ListCell *cell;

	foreach(cell, condition->leakproof ? NIL : rel->baserestrictinfo)
	{
		const RestrictInfo *earlier = lfirst_node(RestrictInfo, cell);

		/* One without columns is checked before the scan begins. */
		if (earlier->security_level < condition->security_level && !earlier->pseudoconstant &&
			!is_sendable(root, rel, earlier->clause))
			return true;
	}
	return false;
}

/* Could it fail for rows that another condition keeps from it? MySQL checks some conditions in an index, before all others. */
static bool
needs_guard(PlannerInfo *root, RelOptInfo *rel, const RestrictInfo *condition)
{
	ListCell *cell;

	foreach(cell, kluster_may_fail(rel->relids, condition->clause) ? rel->baserestrictinfo : NIL)
	{
		const RestrictInfo *other = lfirst_node(RestrictInfo, cell);

		if (!other->pseudoconstant &&
			(other->security_level < condition->security_level || !is_sendable(root, rel, other->clause)))
			return true;
	}
	return false;
}

bool
kluster_checks_at_shard(PlannerInfo *root, RelOptInfo *rel, const RestrictInfo *condition)
{
	if (kluster_rel(rel) != NULL && list_member_ptr(kluster_rel(rel)->subqueries, condition))
		return true;
	return is_sendable(root, rel, condition->clause) && !comes_too_early(root, rel, condition) &&
		   !needs_guard(root, rel, condition);
}

void
kluster_classify_conditions(PlannerInfo *root, RelOptInfo *rel, KlusterRel *info)
{
	ListCell *cell;

	foreach(cell, rel->baserestrictinfo)
	{
		RestrictInfo *condition = lfirst_node(RestrictInfo, cell);

		/*
		 * PostgreSQL checks a condition without columns before it scans the table, but not before a join or
		 * an aggregate on the shard.
		 */
		if (!condition->pseudoconstant &&
			(list_member_ptr(info->subqueries, condition) || kluster_checks_at_shard(root, rel, condition)))
			info->remote = lappend(info->remote, condition);
		else
			info->local = lappend(info->local, condition);
	}
}

void
kluster_get_rel_size(PlannerInfo *root, RelOptInfo *rel, Oid relation)
{
	KlusterRel *info = palloc0(sizeof(KlusterRel));

	/* PostgreSQL refuses TABLESAMPLE for foreign tables, but not for foreign partitions. */
	if (planner_rt_fetch(rel->relid, root)->tablesample != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("TABLESAMPLE is not supported for sharded table \"%s\"", get_rel_name(relation))));
	kluster_check_system_columns(root, rel);
	kluster_type_whole_row(root, rel, relation);
	rel->fdw_private = info;
	info->table = kluster_table(relation);
	info->shard = info->table->shard;
	info->own = rel->relids;
	info->is_in_union =
		IS_OTHER_REL(rel) &&
		planner_rt_fetch(bms_singleton_member(rel->top_parent_relids), root)->rtekind != RTE_RELATION;
	info->subqueries = kluster_sent_subqueries(root, rel, info->shard);
	kluster_classify_conditions(root, rel, info);
	if (is_one_row(rel, relation, info->remote))
	{
		/* The size of the table is not needed. */
		rel->tuples = Max(rel->tuples, 1);
		set_baserel_size_estimates(root, rel);
		rel->rows = 1;
		info->scanned = 1;
		info->is_one_row = true;
		return;
	}
	rel->tuples = kluster_table_rows(relation, info->table);
	info->indexes = kluster_describe_indexes(root, relation, rel);
	set_baserel_size_estimates(root, rel);
	info->scanned = rel->tuples;
}

bool
kluster_is_correlated(const PlannerInfo *root)
{
	return root->parent_root != NULL && root->parent_root->plan_params != NIL;
}

/* The work of a route, in rows. */
typedef struct Effort
{
	double scanned; /* weighted by what it takes to find them */
	double delivered;
	QualCost checks; /* here */
} Effort;

static double
share_scanned(const KlusterRoute *route, Selectivity native)
{
	double share = route->is_forced || route->order != NULL ? KLUSTER_INDEX_FACTOR : 1;
	ListCell *cell;

	foreach(cell, route->uses)
	{
		const KlusterUse *use = lfirst(cell);
		/* MySQL would take a native index by itself if it is the best one. */
		bool is_direct = use->is_native && (route->order == NULL || use->index->is_primary ||
											(use->keys != NIL && use->scanned <= native));

		share = Min(share, use->scanned * (is_direct ? 1 : KLUSTER_INDEX_FACTOR));
	}
	return share;
}

static Effort
effort_of(PlannerInfo *root, RelOptInfo *rel, const KlusterRoute *route, const Path *path)
{
	KlusterRel *info = kluster_rel(rel);
	List *remote = list_copy(info->remote);
	List *local = list_copy(info->local);
	Effort effort = {1, 1};
	Selectivity share;
	ListCell *cell;

	if (info->is_one_row)
		return effort;
	foreach(cell, path->param_info == NULL ? NIL : path->param_info->ppi_clauses)
		if (kluster_checks_at_shard(root, rel, lfirst(cell)))
			remote = lappend(remote, lfirst(cell));
		else
			local = lappend(local, lfirst(cell));
	share = clauselist_selectivity(root, remote, rel->relid, JOIN_INNER, NULL);
	foreach(cell, route->uses)
		share *= ((const KlusterUse *) lfirst(cell))->passed;
	effort.scanned = Max(1, rel->tuples * share_scanned(route, info->scanned / Max(rel->tuples, 1)));
	effort.delivered = Max(path->rows, rel->tuples * Min(share, kluster_route_share(route)));
	cost_qual_eval(&effort.checks, local, root);
	return effort;
}

static bool
finds_one_row(const KlusterRoute *route)
{
	return route->uses != NIL && ((const KlusterUse *) linitial(route->uses))->is_one_row;
}

/* `effort` gets what the costs were computed from. */
static ForeignPath *
make_path(PlannerInfo *root, RelOptInfo *rel, KlusterRoute *route, List *pathkeys, Relids outer,
		  Effort *effort)
{
	ForeignPath *path = kluster_scan_path(root, rel, pathkeys, outer);
	ParamPathInfo *parameters = path->path.param_info;
	bool sorts = pathkeys != NIL && route->order == NULL;
	double rows;

	/* Other plan nodes read the estimate from here. */
	if (parameters != NULL && finds_one_row(route))
		parameters->ppi_rows = 1;
	rows = path->path.rows = parameters == NULL ? rel->rows : parameters->ppi_rows;
	*effort = effort_of(root, rel, route, &path->path);
	kluster_cost(&path->path, effort->scanned * (sorts ? SORT_FACTOR : 1), effort->delivered);
	path->path.rows = rows;
	path->path.startup_cost +=
		effort->checks.startup + (sorts ? effort->scanned * SORT_FACTOR * REMOTE_ROW_COST : 0);
	path->path.total_cost += effort->checks.startup + effort->delivered * effort->checks.per_tuple;
	if (kluster_has_ranges(route) && kluster_is_correlated(root))
	{
		path->path.startup_cost += RANGES_COST;
		path->path.total_cost += RANGES_COST;
	}
	if (bms_equal(outer, rel->lateral_relids) && kluster_is_locked(root, rel->relids))
		path->path.total_cost += effort->delivered * LOCKED_ROW_COST;
	path->fdw_private = list_make2(NULL, route);
	return path;
}

static Cost
cost_of_first(const Path *path, double rows)
{
	return path->startup_cost + (path->total_cost - path->startup_cost) * Min(1, rows / path->rows);
}

static void
note_first_rows(PlannerInfo *root, KlusterRel *info, const ForeignPath *path)
{
	double rows = root->limit_tuples > 0 ? root->limit_tuples : path->path.rows;

	if (info->first_rows == NULL)
		info->first_rows = palloc(sizeof(ForeignPath));
	else if (cost_of_first(&info->first_rows->path, rows) <= cost_of_first(&path->path, rows))
		return;
	*info->first_rows = *path;
}

bool
kluster_route_limit(RelOptInfo *rel, ForeignPath *path, const FinalPathExtraData *extra)
{
	const ForeignPath *first = kluster_rel(rel)->first_rows;
	double rows;

	if (first == NULL || kluster_has_ranges(lsecond(first->fdw_private)))
		return false;
	rows = extra->count_est > 0 ? (double) extra->count_est + Max(extra->offset_est, 0) : first->path.rows;
	path->fdw_private = lappend(path->fdw_private, lsecond(first->fdw_private));
	/* Less than the Limit node above the same scan, which would also get the rows before the offset. */
	path->path.startup_cost = first->path.startup_cost - cpu_tuple_cost;
	path->path.total_cost = cost_of_first(&first->path, rows) - cpu_tuple_cost;
	return true;
}

/* The planner takes the one with portions where the first rows count, and the other one where all are needed. */
static void
add_portions_path(RelOptInfo *rel, ForeignPath *streaming, const Effort *effort)
{
	Cost ahead = (effort->scanned * REMOTE_ROW_COST + effort->delivered * TRANSFER_COST) *
				 Min(1, ROWS_AHEAD / effort->delivered);
	KlusterRoute *route;
	ForeignPath *path;

	if (ahead <= PORTIONS_COST)
		return;
	route = palloc(sizeof(KlusterRoute));
	*route = *(const KlusterRoute *) lsecond(streaming->fdw_private);
	route->reading = KLUSTER_READ_AS_NEEDED;
	path = palloc(sizeof(ForeignPath));
	*path = *streaming;
	path->fdw_private = list_make2(NULL, route);
	path->path.startup_cost += PORTIONS_COST;
	path->path.total_cost *= PORTIONS_FACTOR;
	streaming->path.startup_cost += ahead;
	add_path(rel, (Path *) path);
}

static void
add_scan_paths(PlannerInfo *root, RelOptInfo *rel, KlusterRoute *route, List *pathkeys)
{
	Effort effort;
	ForeignPath *path = make_path(root, rel, route, pathkeys, rel->lateral_relids, &effort);
	bool sorts = pathkeys != NIL && route->order == NULL;

	if (!kluster_rel(rel)->is_one_row && kluster_feeds_limit(root, rel, pathkeys))
	{
		if (kluster_reads_to_limit(root, rel, route, sorts, effort.delivered))
		{
			route->reading = KLUSTER_READ_TO_LIMIT;
			linitial(path->fdw_private) = kluster_constant_limit(root, rel, route);
		}
		note_first_rows(root, kluster_rel(rel), path);
	}
	else if (!sorts && kluster_reads_as_needed(root, rel, pathkeys))
		add_portions_path(rel, path, &effort);
	add_path(rel, (Path *) path);
}

/* Where all rows are needed, reading two ranges and placing their rows gains nothing over a sort. */
static void
add_ordered_paths(PlannerInfo *root, RelOptInfo *rel)
{
	ListCell *cell;

	foreach(cell, kluster_ordered_routes(root, rel))
	{
		KlusterRoute *route = lfirst(cell);

		if (kluster_has_ranges(route) && (root->tuple_fraction <= 0 || !kluster_can_read_ranges(root, rel)))
			continue;
		if (!kluster_has_ranges(route) &&
			list_length(route->order->pathkeys) == list_length(root->query_pathkeys))
			kluster_rel(rel)->has_native_order = true;
		add_scan_paths(root, rel, route, route->order->pathkeys);
	}
}

/* list_member() compares nodes, and sets of relations are nodes only since PostgreSQL 16. */
static bool
has_set(List *sets, Relids wanted)
{
	ListCell *cell;

	foreach(cell, sets)
		if (bms_equal(lfirst(cell), wanted))
			return true;
	return false;
}

/* Adds paths that look up rows once for each row of other tables. */
static void
add_lookup_paths(PlannerInfo *root, RelOptInfo *rel)
{
	List *done = list_make1(rel->lateral_relids);
	ListCell *cell;

	foreach(cell, kluster_rel(rel)->uses)
	{
		Relids outer = ((const KlusterUse *) lfirst(cell))->outer;
		Effort effort;

		if (has_set(done, outer))
			continue;
		done = lappend(done, outer);
		add_path(rel, (Path *) make_path(root, rel, kluster_best_route(rel, outer), NIL, outer, &effort));
	}
}

/* Of two paths with nearly the same costs, the earlier one stays. An index with the order is the safer one if estimates are wrong. */
void
kluster_get_paths(PlannerInfo *root, RelOptInfo *rel, Oid relation)
{
	KlusterRel *info = kluster_rel(rel);
	KlusterRoute *route;

	if (info->indexes != NIL)
	{
		info->uses = kluster_find_uses(root, rel, info->indexes);
		info->scanned = kluster_native_rows(root, rel, NULL);
	}
	route = kluster_best_route(rel, rel->lateral_relids);
	if (finds_one_row(route) && bms_is_empty(rel->lateral_relids))
		rel->rows = 1;
	add_ordered_paths(root, rel);
	add_scan_paths(root, rel, route, NIL);
	if (kluster_ships_pathkeys(root, rel, root->query_pathkeys))
		add_scan_paths(root, rel, kluster_best_route(rel, rel->lateral_relids), root->query_pathkeys);
	add_lookup_paths(root, rel);
}

bool
kluster_locks_later(PlannerInfo *root, RelOptInfo *rel)
{
	return kluster_is_locked(root, rel->relids) &&
		   kluster_has_row_keys(planner_rt_fetch(rel->relid, root)->relid);
}
