/*
 * plan_order.c: the sort orders that a shard supports.
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_type.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "optimizer/tlist.h"
#include "parser/parsetree.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "read/aggregate_result.h"
#include "read/expressions/risk.h"
#include "read/relation.h"
#include "read/shippable.h"

/* Groups can be sorted by their grouping expressions, and by aggregates that are exact numbers. */
static bool
sorts_groups_by(KlusterRel *info, Expr *expression, Oid collation)
{
	Oid type = exprType((Node *) expression);

	if (tlist_member(expression, info->targets) == NULL)
		return false;
	if (IsA(expression, Aggref))
		return kluster_result_kind(expression) == KLUSTER_ONE_FIELD &&
			   (type == INT8OID || type == INT4OID || type == NUMERICOID);
	return kluster_ships_ordering(info->own, expression, collation);
}

static bool
sorts_by(KlusterRel *info, EquivalenceClass *class, EquivalenceMember *member)
{
	if (member->em_is_const)
		return false;
	if (info->is_grouped)
		return sorts_groups_by(info, member->em_expr, class->ec_collation);
	/* If the conditions leave only one group, PostgreSQL asks the rows for the order of the groups. */
	return !contain_agg_clause((Node *) member->em_expr) && !bms_is_empty(member->em_relids) &&
		   bms_is_subset(member->em_relids, info->own) &&
		   kluster_ships_ordering(info->own, member->em_expr, class->ec_collation);
}

Expr *
kluster_sort_expression(RelOptInfo *rel, PathKey *pathkey)
{
	EquivalenceClass *class = pathkey->pk_eclass;
	ListCell *cell;

	if (class->ec_has_volatile || pathkey->pk_opfamily >= FirstGenbkiObjectId)
		return NULL;
	foreach(cell, kluster_class_members(class, rel->relids))
	{
		EquivalenceMember *member = lfirst_node(EquivalenceMember, cell);

		if (sorts_by(kluster_rel(rel), class, member))
			return member->em_expr;
	}
	return NULL;
}

bool
kluster_ships_pathkeys(PlannerInfo *root, RelOptInfo *rel, List *pathkeys)
{
	const KlusterRel *info = kluster_rel(rel);
	ListCell *cell;

	foreach(cell, pathkeys)
	{
		Expr *key = kluster_sort_expression(rel, lfirst_node(PathKey, cell));

		/* PostgreSQL computes a key only for the rows that all conditions and joins have kept. */
		if (key == NULL || kluster_risk_in(root, info->own, (Node *) key) >= KLUSTER_UNCAUGHT_ERROR ||
			((info->local != NIL || bms_membership(root->all_baserels) == BMS_MULTIPLE) &&
			 kluster_may_fail(info->own, key)))
			return false;
	}
	return pathkeys != NIL;
}

static bool
is_never_null(PlannerInfo *root, RelOptInfo *rel, const Expr *expression)
{
	const Var *column = (const Var *) expression;
	HeapTuple tuple;
	bool not_null;

	/* In a join, any column of the inner side can be NULL. */
	if (kluster_rel(rel)->table == NULL || !IsA(expression, Var) || column->varattno <= 0)
		return false;
	tuple = SearchSysCache2(ATTNUM, ObjectIdGetDatum(planner_rt_fetch(column->varno, root)->relid),
							Int16GetDatum(column->varattno));
	if (!HeapTupleIsValid(tuple))
		return false;
	not_null = ((Form_pg_attribute) GETSTRUCT(tuple))->attnotnull;
	ReleaseSysCache(tuple);
	return not_null;
}

/* PostgreSQL's proofs know no comparisons of rows. */
static bool
exclude_null(List *conditions, Expr *expression)
{
	NullTest test = {.xpr = {T_NullTest}, .arg = expression, .nulltesttype = IS_NOT_NULL, .location = -1};
	List *known = NIL;
	ListCell *cell;

	foreach(cell, conditions)
	{
		Expr *condition =
			IsA(lfirst(cell), RestrictInfo) ? lfirst_node(RestrictInfo, cell)->clause : lfirst(cell);

		known =
			lappend(known, IsA(condition, RowCompareExpr) ? kluster_expand_rows((RowCompareExpr *) condition)
														  : condition);
	}
	return predicate_implied_by(list_make1(&test), known, false);
}

/* In MySQL, NULLs are the smallest values. In PostgreSQL, the pathkey determines their position. */
bool
kluster_sorts_nulls_alike(PlannerInfo *root, RelOptInfo *rel, PathKey *pathkey, List *conditions)
{
	Expr *expression = kluster_sort_expression(rel, pathkey);

	while (IsA(expression, RelabelType))
		expression = ((RelabelType *) expression)->arg;
	return pathkey->pk_nulls_first != kluster_is_descending(pathkey) ||
		   is_never_null(root, rel, expression) || exclude_null(conditions, expression);
}
