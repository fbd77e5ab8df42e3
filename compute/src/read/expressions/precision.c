/*
 * precision.c: keeps MySQL from rounding the value that it searches.
 */
#include "postgres.h"

#include "datatype/timestamp.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"

#include "base/compat.h"
#include "read/expressions/precision.h"
#include "table/layout/column_layout.h"
#include "types/value.h"

bool
kluster_has_fraction(KlusterForm form)
{
	return form == KLUSTER_TIME || form == KLUSTER_TIMESTAMP || form == KLUSTER_TIMESTAMPTZ;
}

/* Casts between timestamps are not written, because they are sent only in UTC. Other calls with one moment do no harm here. */
static Expr *
column_within(Expr *expression)
{
	if (IsA(expression, RelabelType))
		return column_within(((RelabelType *) expression)->arg);
	if (IsA(expression, FuncExpr) && ((FuncExpr *) expression)->args != NIL)
		return column_within(llast(((FuncExpr *) expression)->args));
	return expression;
}

/* In microseconds: all values of the type are multiples of it. */
static int64
unit_of(const KlusterType *type)
{
	int64 unit = 1;

	if (type->form == KLUSTER_DATE)
		return USECS_PER_DAY;
	for (int digits = type->typmod;
		 kluster_has_fraction(type->form) && digits >= 0 && digits < MAX_TIMESTAMP_PRECISION; digits++)
		unit *= 10;
	return unit;
}

const char *
kluster_equality_pattern(Relids own, Expr *side, Expr *other)
{
	const Var *column = (Var *) column_within(other);
	const Const *constant = (Const *) side;
	KlusterType searched;
	KlusterType stored;
	int64 unit;

	/* MySQL does check the equality of two columns with different types. */
	if (!IsA(column, Var) || !bms_is_member(column->varno, own) ||
		(IsA(side, Var) && bms_is_member(((Var *) side)->varno, own)) ||
		!kluster_type_of(exprType((Node *) side), exprTypmod((Node *) side), &searched) ||
		!kluster_has_fraction(searched.form) || !kluster_type_of(column->vartype, column->vartypmod, &stored))
		return "$1";
	unit = unit_of(&stored);
	if (unit <= unit_of(&searched) ||
		(IsA(side, Const) && (constant->constisnull || DatumGetInt64(constant->constvalue) % unit == 0)))
		return "$1";
	return psprintf("IF(%s <> 0, %s, $1)",
					stored.form == KLUSTER_DATE ? "EXTRACT(HOUR_MICROSECOND FROM $1)"
												: psprintf("MICROSECOND($1) %% " INT64_FORMAT, unit),
					stored.form == KLUSTER_TIME ? "TIME'25:00:00'" : "TIMESTAMP'0000-06-01 00:00:00'");
}

bool
kluster_has_all_digits(const KlusterDeparse *deparse, Expr *expression)
{
	const Var *column = (Var *) column_within(expression);
	KlusterStoredColumn stored = kluster_stored_column(deparse, column->varno, column->varattno);

	return (kluster_column_layout(stored.table, stored.number) & KLUSTER_WITH_ROOM) != 0;
}

bool
kluster_has_finer_value(Node *node, void *own)
{
	const List *sides = node != NULL && IsA(node, OpExpr) ? ((OpExpr *) node)->args : NIL;

	for (int i = 0; list_length(sides) == 2 && i < 2; i++)
		if (strcmp(kluster_equality_pattern(own, list_nth(sides, i), list_nth(sides, 1 - i)), "$1") != 0)
			return true;
	return expression_tree_walker(node, kluster_has_finer_value, own);
}
