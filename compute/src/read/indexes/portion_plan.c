/*
 * portion_plan.c: how many rows a query needs of a scan, and the plan for reading them.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "catalog/pg_type.h"
#include "common/int.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "optimizer/paths.h"
#include "parser/parsetree.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "read/expressions/risk.h"
#include "read/indexes/null_order.h"
#include "read/indexes/portion_plan.h"
#include "read/indexes/portions.h"
#include "read/shippable.h"
#include "read/snapshot_rows.h"

/* Of the first statement, if the LIMIT is not known or the shard sorts for each statement. */
#define FIRST_ROWS 100

/* Beyond twice the LIMIT. */
#define SPARE_ROWS 10

/* Up to so many rows, a scan that runs for each row of another one reads all. Then many runs can share a request. */
#define FEW_ROWS 200

static Oid
table_of(PlannerInfo *root, const RelOptInfo *rel)
{
	return planner_rt_fetch(rel->relid, root)->relid;
}

/* The conditions that are checked here for each row. */
static List *
row_conditions(RelOptInfo *rel)
{
	List *conditions = NIL;
	ListCell *cell;

	foreach(cell, kluster_rel(rel)->local)
		if (!lfirst_node(RestrictInfo, cell)->pseudoconstant)
			conditions = lappend(conditions, lfirst_node(RestrictInfo, cell)->clause);
	return conditions;
}

/*
 * PostgreSQL plans the subquery of an EXISTS for one row, before it looks at the tables of the outer query. The runs of a correlated
 * one share their requests, which have a limit of their own.
 */
static bool
is_asked_for_existence(const PlannerInfo *root)
{
	return root->tuple_fraction == 1 && root->parse->limitOffset == NULL && root->parent_root != NULL &&
		   root->parent_root->simple_rel_array == NULL && !kluster_is_correlated(root);
}

/* NULL if the query has none. */
static Node *
limit_of(const PlannerInfo *root)
{
	if (root->parse->limitCount != NULL || !is_asked_for_existence(root))
		return root->parse->limitCount;
	return (Node *) makeConst(INT8OID, -1, InvalidOid, sizeof(int64), Int64GetDatum(1), false,
							  FLOAT8PASSBYVAL);
}

bool
kluster_feeds_limit(PlannerInfo *root, RelOptInfo *rel, List *pathkeys)
{
	const Query *parse = root->parse;

	return (limit_of(root) != NULL || parse->limitOffset != NULL) && parse->commandType == CMD_SELECT &&
		   root->rowMarks == NIL && parse->limitOption != LIMIT_OPTION_WITH_TIES &&
		   parse->groupClause == NIL && parse->groupingSets == NIL && parse->distinctClause == NIL &&
		   !parse->hasAggs && !parse->hasWindowFuncs && !parse->hasTargetSRFs && !root->hasHavingQual &&
		   !contain_subplans((Node *) row_conditions(rel)) &&
		   bms_equal(rel->top_parent_relids != NULL ? rel->top_parent_relids : rel->relids,
					 root->all_baserels) &&
		   pathkeys_contained_in(root->sort_pathkeys, pathkeys);
}

static bool
is_known_at_start(const RelOptInfo *rel, Node *bound)
{
	return bound == NULL || kluster_is_value(rel->relids, (Expr *) bound);
}

/* A repetition checks rows again, and a shard that sorts would read all rows again. */
bool
kluster_reads_to_limit(PlannerInfo *root, RelOptInfo *rel, const KlusterRoute *route, bool sorts,
					   double delivered)
{
	const Query *parse = root->parse;
	List *conditions = row_conditions(rel);

	if (limit_of(root) == NULL || !is_known_at_start(rel, parse->limitCount) ||
		!is_known_at_start(rel, parse->limitOffset))
		return false;
	return conditions == NIL ||
		   (!sorts && !contain_volatile_functions((Node *) conditions) &&
			(!kluster_is_correlated(root) || delivered > FEW_ROWS || kluster_has_ranges(route)));
}

/* The value of LIMIT or OFFSET, which is 0 if there is none. Returns false if it is not known yet, or is wrong. */
static bool
read_bound(Node *bound, int64 *value)
{
	Const *constant = (Const *) bound;

	*value = 0;
	if (bound == NULL)
		return true;
	if (!IsA(bound, Const) || constant->constisnull)
		return false;
	*value = DatumGetInt64(constant->constvalue);
	return *value >= 0;
}

KlusterLimit *
kluster_constant_limit(PlannerInfo *root, RelOptInfo *rel, const KlusterRoute *route)
{
	KlusterLimit *limit;
	int64 count;
	int64 offset;

	if (row_conditions(rel) != NIL || kluster_has_ranges(route) || !read_bound(limit_of(root), &count) ||
		!read_bound(root->parse->limitOffset, &offset) || pg_add_s64_overflow(count, offset, &count))
		return NULL;
	limit = palloc0(sizeof(KlusterLimit));
	limit->count = (Node *) makeConst(INT8OID, -1, InvalidOid, sizeof(int64), Int64GetDatum(count), false,
									  FLOAT8PASSBYVAL);
	return limit;
}

/* The planner takes such a window to begin at once, but its first row usually needs all others. */
static bool
has_window_over_all(const Query *parse)
{
	ListCell *cell;

	foreach(cell, parse->windowClause)
		if (lfirst_node(WindowClause, cell)->partitionClause == NIL &&
			lfirst_node(WindowClause, cell)->orderClause == NIL)
			return true;
	return false;
}

bool
kluster_can_read_ranges(PlannerInfo *root, RelOptInfo *rel)
{
	return (!kluster_is_locked(root, rel->relids) ||
			(root->parse->commandType == CMD_SELECT && kluster_locks_later(root, rel))) &&
		   !contain_volatile_functions((Node *) row_conditions(rel));
}

/* A fraction above 1 is the LIMIT of an outer query. A cursor must return the rows of the moment at which it was opened. */
bool
kluster_reads_as_needed(PlannerInfo *root, RelOptInfo *rel, List *pathkeys)
{
	return root->tuple_fraction > (root->parse->limitCount == NULL ? 1 : 0) && !kluster_plans_cursor &&
		   (pathkeys != NIL || root->query_pathkeys == NIL) && !has_window_over_all(root->parse) &&
		   kluster_can_read_ranges(root, rel) && kluster_has_row_keys(table_of(root, rel));
}

/* Returns its position. */
static int
add_target(KlusterSelect *select, Var *column)
{
	ListCell *cell;

	foreach(cell, select->targets)
		if (lfirst_node(Var, cell)->varattno == column->varattno)
			return foreach_current_index(cell);
	select->targets = lappend(select->targets, column);
	return list_length(select->targets) - 1;
}

static List *
add_key(Oid table, KlusterSelect *select)
{
	Bitmapset *key = kluster_key_columns(table);
	Index number = select->from->relid;
	List *positions = NIL;

	if (bms_is_empty(key))
		return list_make1_int(
			add_target(select, makeVar(number, SelfItemPointerAttributeNumber, TIDOID, -1, InvalidOid, 0)));
	for (int column = -1; (column = bms_next_member(key, column)) >= 0;)
	{
		Oid type;
		int32 modifier;
		Oid collation;

		get_atttypetypmodcoll(table, (AttrNumber) column, &type, &modifier, &collation);
		positions = lappend_int(positions, add_target(select, makeVar(number, (AttrNumber) column, type,
																	  modifier, collation, 0)));
	}
	return positions;
}

static bool
is_by_key(Oid table, const KlusterIndexOrder *order)
{
	Bitmapset *key = kluster_key_columns(table);
	ListCell *cell;

	foreach(cell, order == NULL ? NIL : order->members)
	{
		Node *column = strip_implicit_coercions((Node *) lfirst_node(EquivalenceMember, cell)->em_expr);

		if (!IsA(column, Var) || !bms_is_member(((Var *) column)->varattno, key))
			return false;
	}
	return !bms_is_empty(key);
}

static List *
add_order(KlusterSelect *select, const KlusterIndexOrder *order, List **expressions)
{
	List *keys = NIL;
	ListCell *cell;
	ListCell *other;
	ListCell *column;

	forboth(cell, order->pathkeys, other, order->members)
	{
		const PathKey *pathkey = lfirst_node(PathKey, cell);
		const EquivalenceMember *member = lfirst_node(EquivalenceMember, other);
		Oid operator= get_opfamily_member(pathkey->pk_opfamily, member->em_datatype, member->em_datatype,
										  kluster_is_descending(pathkey) ? BTGreaterStrategyNumber
																		 : BTLessStrategyNumber);

		keys = lappend(keys,
					   list_make3_oid(operator, pathkey->pk_eclass->ec_collation, pathkey->pk_nulls_first));
		*expressions = lappend(*expressions, copyObject(member->em_expr));
		foreach(column, pull_var_clause((Node *) member->em_expr, 0))
			if (lfirst_node(Var, column)->varattno > 0)
				(void) add_target(select, lfirst(column));
	}
	return keys;
}

static Node *
bound_of(Node *bound, bool is_used)
{
	return is_used && bound != NULL ? copyObject(bound) : (Node *) makeNullConst(INT8OID, -1, InvalidOid);
}

static int
flags_of(PlannerInfo *root, const KlusterSelect *select, const KlusterRoute *route, bool to_lock)
{
	int flags = 0;

	if (route->order != NULL && route->order->has_runs)
		flags |= KLUSTER_PORTIONS_HAVE_PLACES;
	if (route->order != NULL && route->order->index->column != NULL)
		flags |= KLUSTER_PORTIONS_HAVE_MISSING;
	if (to_lock)
		return flags | KLUSTER_PORTIONS_AS_NEEDED | KLUSTER_PORTIONS_TO_LOCK;
	if (route->reading == KLUSTER_READ_AS_NEEDED)
		return flags | KLUSTER_PORTIONS_AS_NEEDED |
			   (is_by_key(table_of(root, select->from), route->order) ? KLUSTER_PORTIONS_BY_KEY : 0);
	return flags |
		   (route->reading == KLUSTER_READ_TO_LIMIT && select->limit == NULL ? KLUSTER_PORTIONS_TO_LIMIT : 0);
}

static int
first_rows(const PlannerInfo *root, bool sorts)
{
	double rows = root->tuple_fraction >= 1 ? 2 * root->tuple_fraction + SPARE_ROWS : FIRST_ROWS;

	return (int) Min(sorts ? Max(rows, FIRST_ROWS) : rows, PG_INT32_MAX);
}

List *
kluster_plan_portions(PlannerInfo *root, KlusterSelect *select, const KlusterRoute *route, bool to_lock,
					  List **expressions)
{
	int flags = flags_of(root, select, route, to_lock);
	bool to_limit = (flags & KLUSTER_PORTIONS_TO_LIMIT) != 0;
	List *key = NIL;
	List *order = NIL;

	if (flags == 0 && !kluster_has_ranges(route))
		return NIL;
	*expressions =
		list_make2(bound_of(limit_of(root), to_limit), bound_of(root->parse->limitOffset, to_limit));
	if ((flags & KLUSTER_PORTIONS_AS_NEEDED) != 0)
		key = add_key(table_of(root, select->from), select);
	if (route->order != NULL && (flags & (KLUSTER_PORTIONS_HAVE_PLACES | KLUSTER_PORTIONS_BY_KEY)) != 0)
		order = add_order(select, route->order, expressions);
	return list_make5(makeInteger(flags),
					  makeInteger(first_rows(root, route->order == NULL && select->pathkeys != NIL)), key,
					  order, kluster_plan_null_order(root, select->from, route->order));
}
