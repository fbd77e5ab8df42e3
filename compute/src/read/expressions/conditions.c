/*
 * conditions.c: writes conditions so that those that can fail are checked last.
 */
#include "postgres.h"

#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"

#include "read/deparse.h"
#include "read/expressions/risk.h"
#include "read/expressions/term.h"
#include "read/shippable.h"

static bool
has_risk(const KlusterDeparse *deparse, Expr *condition)
{
	return deparse->root != NULL && (deparse->root->glob->subplans != NIL || !kluster_is_plain(condition)) &&
		   kluster_risk_in(deparse->root, deparse->own, (Node *) condition) != KLUSTER_NO_RISK;
}

/* MySQL chooses the order of conditions, so an error that waits could give away the values of rows that a policy hides. */
static void
deparse_condition(KlusterDeparse *deparse, Expr *condition)
{
	deparse->out->fails_at_once =
		has_risk(deparse, condition) && (deparse->root->qual_security_level > 0 ||
										 kluster_is_index_search(deparse->root, deparse->own, condition));
	kluster_deparse_expression(deparse, condition);
	deparse->out->fails_at_once = false;
}

static List *
columns_in(void *expression)
{
	return pull_var_clause(expression, PVC_INCLUDE_AGGREGATES | PVC_RECURSE_PLACEHOLDERS);
}

/* No index can be searched by it, so MySQL loses nothing if it is within a function. */
static bool
only_filters(Expr *condition)
{
	List *operands = is_opclause(condition)				 ? castNode(OpExpr, condition)->args
					 : IsA(condition, ScalarArrayOpExpr) ? castNode(ScalarArrayOpExpr, condition)->args
														 : NIL;
	const ListCell *cell;

	foreach(cell, operands)
		if (IsA(strip_implicit_coercions(lfirst(cell)), Var))
			return false;
	return operands != NIL && !contain_subplans((Node *) condition);
}

/* The further columns of its table that the earlier conditions read. */
static List *
guarding_columns(const KlusterDeparse *deparse, Expr *condition, List *earlier)
{
	List *own = only_filters(condition) ? columns_in(condition) : NIL;
	List *guards = NIL;
	int table = 0;
	const ListCell *cell;

	foreach(cell, own)
	{
		const Var *column = lfirst(cell);

		if (!IsA(column, Var) || (table != 0 && column->varno != table))
			return NIL;
		table = column->varno;
	}
	foreach(cell, bms_is_member(table, deparse->own) ? columns_in(earlier) : NIL)
	{
		Var *column = lfirst(cell);

		if (IsA(column, Var) && column->varno == table && column->varattno > 0 && !list_member(own, column))
			guards = list_append_unique(guards, column);
	}
	return guards;
}

/* MySQL checks a condition in an index, before all others, unless it names a column that the index lacks. These are never read. */
static void
deparse_behind(KlusterDeparse *deparse, Expr *condition, const List *guards)
{
	const ListCell *cell;

	appendStringInfoString(&deparse->out->sql, "COALESCE(");
	deparse_condition(deparse, condition);
	appendStringInfoString(&deparse->out->sql, ", FALSE");
	foreach(cell, guards)
		kluster_deparse_term(deparse, ", LENGTH($1)", list_make1(lfirst(cell)));
	appendStringInfoChar(&deparse->out->sql, ')');
}

void
kluster_deparse_conditions(KlusterDeparse *deparse, const char *prefix, List *conditions)
{
	List *safe = NIL;
	List *risky = NIL;
	List *failing = NIL;
	ListCell *cell;

	/* MySQL checks them in this order, and the others may be there to keep rows from those that can fail. */
	foreach(cell, conditions)
	{
		Expr *condition = lfirst(cell);

		if (IsA(condition, RestrictInfo))
			condition = ((RestrictInfo *) condition)->clause;
		if (!OidIsValid(deparse->table) && kluster_may_fail(deparse->own, condition))
			failing = lappend(failing, condition);
		else if (!kluster_is_plain(condition) && has_risk(deparse, condition))
			risky = lappend(risky, condition);
		else
			safe = lappend(safe, condition);
	}
	safe = list_concat(list_concat(safe, risky), kluster_cheapest_first(deparse->root, failing));
	foreach(cell, safe)
	{
		int at = foreach_current_index(cell);
		List *guards = at < list_length(safe) - list_length(failing)
						   ? NIL
						   : guarding_columns(deparse, lfirst(cell), list_copy_head(safe, at));

		appendStringInfoString(&deparse->out->sql, at == 0 ? prefix : " AND ");
		if (guards != NIL)
			deparse_behind(deparse, lfirst(cell), guards);
		else
			deparse_condition(deparse, lfirst(cell));
	}
}
