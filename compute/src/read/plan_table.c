/*
 * plan_table.c: size estimates and paths of a single table.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/restrictinfo.h"
#include "parser/parsetree.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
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

/*
 * Cost of locking all rows that a scan reads if a join determines which rows are needed. Other transactions
 * would wait for these locks, so a few lookups by key are better.
 */
#define LOCKS_COST 500.0
#define LOCKED_ROW_COST 1.0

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

	if ((root->parse->commandType == CMD_UPDATE || root->parse->commandType == CMD_DELETE) &&
		bms_overlap(root->all_result_relids, own))
		return true;
	foreach(cell, root->rowMarks)
	{
		PlanRowMark *mark = lfirst_node(PlanRowMark, cell);

		if (mark->strength != LCS_NONE && bms_is_member(mark->rti, own))
			return true;
	}
	return false;
}

/* The column of the table that the condition compares with another value by equality; 0 if there is none. */
static AttrNumber
bound_column(Relids own, Expr *condition)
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
		AttrNumber column = bound_column(rel->relids, lfirst_node(RestrictInfo, cell)->clause);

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
		if (bound_column(rel->relids, lfirst_node(RestrictInfo, cell)->clause) == 0)
			return false;
	return is_one_row(rel, relation, conditions);
}

/* Must PostgreSQL check another condition before this one? */
static bool
comes_too_early(RelOptInfo *rel, const RestrictInfo *condition)
{
	ListCell *cell;

	foreach(cell, condition->leakproof ? NIL : rel->baserestrictinfo)
	{
		const RestrictInfo *earlier = lfirst_node(RestrictInfo, cell);

		/* One without columns is checked before the scan begins. */
		if (earlier->security_level < condition->security_level && !earlier->pseudoconstant &&
			!kluster_ships_condition(rel->relids, earlier->clause))
			return true;
	}
	return false;
}

bool
kluster_checks_at_shard(RelOptInfo *rel, const RestrictInfo *condition)
{
	return kluster_ships_condition(rel->relids, condition->clause) && !comes_too_early(rel, condition);
}

static void
classify(RelOptInfo *rel, KlusterRel *info)
{
	ListCell *cell;

	foreach(cell, rel->baserestrictinfo)
	{
		RestrictInfo *condition = lfirst_node(RestrictInfo, cell);

		/*
		 * PostgreSQL checks a condition without columns before it scans the table, but not before a join or
		 * an aggregate on the shard.
		 */
		if (!condition->pseudoconstant && kluster_checks_at_shard(rel, condition))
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
	classify(rel, info);
	if (is_one_row(rel, relation, info->remote))
	{
		/* The size of the table is not needed. */
		rel->tuples = Max(rel->tuples, 1);
		set_baserel_size_estimates(root, rel);
		rel->rows = 1;
		info->scanned = 1;
		return;
	}
	if (rel->tuples <= 0)
		rel->tuples = kluster_table_rows(relation, info->table);
	set_baserel_size_estimates(root, rel);
	info->scanned = rel->tuples;
}

/* Is it the column of the primary key for which lookup paths are created? */
static bool
is_wanted_column(PlannerInfo *root, RelOptInfo *rel, EquivalenceClass *class, EquivalenceMember *member,
				 void *wanted)
{
	Node *column = strip_implicit_coercions((Node *) member->em_expr);

	return IsA(column, Var) && ((Var *) column)->varno == rel->relid &&
		   ((Var *) column)->varattno == *(AttrNumber *) wanted;
}

static List *
join_clauses_of(PlannerInfo *root, RelOptInfo *rel, AttrNumber column)
{
	List *clauses = NIL;
	ListCell *cell;

	if (rel->has_eclass_joins)
		clauses = generate_implied_equalities_for_column(root, rel, is_wanted_column, &column,
														 rel->lateral_referencers);
	foreach(cell, rel->joininfo)
	{
		RestrictInfo *clause = lfirst_node(RestrictInfo, cell);

		if (join_clause_is_movable_to(clause, rel) && bound_column(rel->relids, clause->clause) == column)
			clauses = lappend(clauses, clause);
	}
	return clauses;
}

static void
add_lookup_path(PlannerInfo *root, RelOptInfo *rel, Oid relation, Relids outer)
{
	ParamPathInfo *parameters = get_baserel_parampathinfo(root, rel, outer);
	List *conditions = list_concat_copy(kluster_rel(rel)->remote, parameters->ppi_clauses);
	ForeignPath *path;

	/* Other plan nodes read the estimate from here. */
	if (is_one_row(rel, relation, conditions))
		parameters->ppi_rows = 1;
	path = kluster_scan_path(root, rel, NIL, outer);
	kluster_cost(&path->path, parameters->ppi_rows, parameters->ppi_rows);
	add_path(rel, (Path *) path);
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

/* Adds paths that look up rows by columns of the primary key, once for each row of another table. */
static void
add_lookup_paths(PlannerInfo *root, RelOptInfo *rel, Oid relation)
{
	Bitmapset *keys = kluster_key_columns(relation);
	List *done = NIL;
	int column = -1;

	while ((column = bms_next_member(keys, column)) >= 0)
	{
		ListCell *cell;

		foreach(cell, join_clauses_of(root, rel, (AttrNumber) column))
		{
			RestrictInfo *clause = lfirst_node(RestrictInfo, cell);
			Relids outer = bms_union(clause->clause_relids, rel->lateral_relids);

			outer = bms_del_members(outer, rel->relids);
			if (bms_is_empty(outer) || !kluster_checks_at_shard(rel, clause) || has_set(done, outer))
				continue;
			done = lappend(done, outer);
			add_lookup_path(root, rel, relation, outer);
		}
	}
}

static void
add_scan_path(PlannerInfo *root, RelOptInfo *rel, List *pathkeys)
{
	KlusterRel *info = kluster_rel(rel);
	double delivered = rel->tuples * clauselist_selectivity(root, info->remote, rel->relid, JOIN_INNER, NULL);
	double locks = kluster_is_locked(root, rel->relids) ? LOCKS_COST + delivered * LOCKED_ROW_COST : 0;
	ForeignPath *path = kluster_scan_path(root, rel, pathkeys, rel->lateral_relids);

	path->fdw_private = kluster_partition_limit(root, rel, pathkeys);
	if (path->fdw_private != NIL)
		delivered = Min(delivered, root->limit_tuples);
	delivered = clamp_row_est(info->scanned == 1 ? 1 : delivered);
	kluster_cost(&path->path, info->scanned * (pathkeys == NIL ? 1 : SORT_FACTOR), delivered);
	path->path.total_cost += locks;
	path->path.rows = rel->rows;
	add_path(rel, (Path *) path);
}

void
kluster_get_paths(PlannerInfo *root, RelOptInfo *rel, Oid relation)
{
	add_scan_path(root, rel, NIL);
	if (kluster_ships_pathkeys(root, rel, root->query_pathkeys))
		add_scan_path(root, rel, root->query_pathkeys);
	if (bms_is_empty(rel->lateral_relids))
		add_lookup_paths(root, rel, relation);
}
