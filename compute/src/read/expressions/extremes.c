/*
 * extremes.c: leaves MIN and MAX to an index only under conditions that are plain bounds.
 */
#include "postgres.h"

#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"

#include "read/expressions/extremes.h"
#include "read/expressions/precision.h"
#include "types/type_map.h"

/* Are values for the column never rounded or cut? Times are, but their digits are known (precision.h). */
static bool
takes_any_bound(const Var *column)
{
	KlusterType type;

	return kluster_type_of(column->vartype, column->vartypmod, &type) &&
		   (type.form == KLUSTER_INTEGER || type.form == KLUSTER_DATE || kluster_has_fraction(type.form));
}

static bool
is_plain_bound(const Node *condition, const Var *column, bool has_groups)
{
	const OpExpr *comparison = (const OpExpr *) condition;

	if (IsA(condition, NullTest))
		return ((const NullTest *) condition)->nulltesttype == IS_NOT_NULL;
	if (!IsA(condition, OpExpr))
		return false;
	return !has_groups || (list_member(comparison->args, column) && takes_any_bound(column));
}

static bool
misleads_index(const KlusterDeparse *deparse, Node *condition, const Var *column)
{
	return kluster_has_finer_value(condition, deparse->own) ||
		   (list_member(pull_var_clause(condition, PVC_RECURSE_PLACEHOLDERS), column) &&
			!is_plain_bound(condition, column, deparse->select->groups != NIL));
}

const char *
kluster_exact_aggregate(const KlusterDeparse *deparse, const Aggref *aggregate, const char *pattern)
{
	List *columns;
	const ListCell *cell;

	if (deparse->select == NULL || (strncmp(pattern, "MIN(", 4) != 0 && strncmp(pattern, "MAX(", 4) != 0))
		return pattern;
	columns = pull_var_clause((Node *) aggregate->args, PVC_RECURSE_PLACEHOLDERS);
	foreach(cell, list_length(columns) == 1 ? deparse->select->where : NIL)
	{
		Node *condition = lfirst(cell);

		if (IsA(condition, RestrictInfo))
			condition = (Node *) ((RestrictInfo *) condition)->clause;
		if (misleads_index(deparse, condition, linitial(columns)))
			return psprintf("%.3s(COALESCE($1))", pattern);
	}
	return pattern;
}
