/*
 * term.c: the terms of columns, constants and parameters, and what all other terms are made with.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "nodes/nodeFuncs.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/numeric.h"

#include "base/compat.h"
#include "read/expressions/term.h"
#include "types/value.h"

double
kluster_most_of(Oid type)
{
	switch (type)
	{
		case INT2OID:
			return -(double) PG_INT16_MIN;
		case INT4OID:
			return -(double) PG_INT32_MIN;
		case INT8OID:
			return -(double) PG_INT64_MIN;
		default:
			return HUGE_VAL;
	}
}

bool
kluster_comparand_form(Oid type, int32 typmod, KlusterForm *form)
{
	KlusterType mapped;

	if (!kluster_type_of(type, typmod, &mapped))
		return false;
	*form = mapped.type == NUMERICOID  ? KLUSTER_DECIMAL
			: mapped.type == BPCHAROID ? KLUSTER_PADDED
									   : mapped.form;
	return *form != KLUSTER_ARRAY && *form != KLUSTER_OPAQUE;
}

bool
kluster_column_term(const KlusterScope *scope, const Var *column, KlusterTerm *term)
{
	KlusterType mapped;

	if (column->varlevelsup > 0 || column->varattno <= 0 || !bms_is_member(column->varno, scope->own) ||
		!kluster_type_of(column->vartype, column->vartypmod, &mapped))
		return false;
	term->form = mapped.form;
	term->most = kluster_is_moment(mapped.form) ? 0 : kluster_most_of(mapped.type);
	if (mapped.form == KLUSTER_DECIMAL)
	{
		term->scale = kluster_scale_of(mapped.typmod);
		term->nan_digits = scope->is_definition ? 0 : kluster_nan_digits(&mapped);
		term->most = pow(10, kluster_precision_of(mapped.typmod) - term->scale);
	}
	else if (mapped.form == KLUSTER_FLOAT)
		term->scale = 1;
	else if (kluster_is_moment(mapped.form))
		term->may_be_infinite = true;
	else if ((mapped.form == KLUSTER_TEXT || mapped.form == KLUSTER_PADDED) && mapped.typmod >= VARHDRSZ)
		term->most = mapped.typmod - VARHDRSZ;
	return true;
}

static void
describe_decimal(Datum value, KlusterTerm *term)
{
	const char *text = DatumGetCString(DirectFunctionCall1(numeric_out, value));
	const char *point = strchr(text, '.');

	term->is_only_compared = numeric_is_nan(DatumGetNumeric(value)) || numeric_is_inf(DatumGetNumeric(value));
	term->most = term->is_only_compared ? HUGE_VAL : fabs(strtod(text, NULL));
	term->scale = point == NULL ? 0 : (int) strlen(point + 1);
}

bool
kluster_constant_term(const Const *constant, KlusterTerm *term)
{
	Datum value = constant->constvalue;

	if (!kluster_comparand_form(constant->consttype, constant->consttypmod, &term->form))
		return false;
	term->is_value = true;
	term->is_null = constant->constisnull;
	if (term->is_null)
		return true;
	if (term->form == KLUSTER_INTEGER)
		term->most = fabs((double) kluster_integer(getBaseType(constant->consttype), value));
	else if (term->form == KLUSTER_DECIMAL)
		describe_decimal(value, term);
	else if (term->form == KLUSTER_FLOAT)
	{
		term->most = fabs(kluster_stored_float(constant->constlen == sizeof(float4) ? DatumGetFloat4(value)
																					: DatumGetFloat8(value)));
		term->scale = 1;
	}
	else if (kluster_is_moment(term->form))
		kluster_describe_moment(constant, term);
	else
		term->most = constant->constlen == -1 ? VARSIZE_ANY_EXHDR(PG_DETOAST_DATUM_PACKED(value)) : HUGE_VAL;
	return (term->form != KLUSTER_DECIMAL && term->form != KLUSTER_FLOAT) ||
		   kluster_is_comparand(kluster_comparand_codec(constant->consttype, constant->consttypmod), value);
}

/* Has it one of the operations that people guard by CASE or OR: a division, or a cast of text? */
static bool
is_risky(Node *node, void *context)
{
	if (node == NULL)
		return false;
	if (IsA(node, CoerceViaIO) ||
		(IsA(node, OpExpr) && strpbrk(get_opname(((OpExpr *) node)->opno), "/%") != NULL))
		return true;
	return expression_tree_walker(node, is_risky, context);
}

static bool
is_call(const Expr *expression, Oid function)
{
	return IsA(expression, FuncExpr) && ((const FuncExpr *) expression)->funcid == function;
}

bool
kluster_parameter_term(Expr *parameter, KlusterTerm *term)
{
	Node *node = (Node *) parameter;

	if (!kluster_comparand_form(exprType(node), exprTypmod(node), &term->form))
		return false;
	term->is_value = true;
	term->has_risky_value = is_risky(node, NULL);
	if (is_call(parameter, F_NUMERIC_INT2) || is_call(parameter, F_NUMERIC_INT4) ||
		is_call(parameter, F_NUMERIC_INT8))
		term->most = kluster_most_of(getBaseType(exprType(linitial(((FuncExpr *) node)->args))));
	/* The present is among the moments that shards store. */
	else if (!kluster_is_moment(term->form) || (!IsA(node, SQLValueFunction) && !is_call(parameter, F_NOW)))
	{
		term->most = kluster_most_of(getBaseType(exprType(node)));
		term->is_only_compared = term->form == KLUSTER_DECIMAL || kluster_is_moment(term->form);
		term->may_be_infinite = kluster_is_moment(term->form);
	}
	return true;
}

bool
kluster_add_operand(const KlusterScope *scope, KlusterTerm *term, Expr *expression, KlusterTerm *operand)
{
	if (!kluster_term(scope, expression, operand))
		return false;
	term->operands = lappend(term->operands, expression);
	term->may_fail = term->may_fail || operand->may_fail;
	term->has_risky_value = term->has_risky_value || operand->has_risky_value;
	term->size += operand->size;
	term->decimal_operations += operand->decimal_operations;
	return true;
}

void
kluster_take_values(KlusterTerm *term, const KlusterTerm *other)
{
	term->form = other->form;
	term->most = other->most;
	term->scale = other->scale;
	term->has_scales = other->has_scales;
	term->may_be_infinite = other->may_be_infinite;
	term->nan_digits = other->nan_digits;
	term->is_counted = other->is_counted;
	term->is_only_compared = other->is_only_compared;
}

bool
kluster_term_as(const KlusterScope *scope, Expr *other, KlusterTerm *term)
{
	KlusterTerm operand;

	if (!kluster_add_operand(scope, term, other, &operand))
		return false;
	kluster_take_values(term, &operand);
	term->pattern = "$1";
	term->scale_pattern = "#1";
	return true;
}

bool
kluster_is_integer_constant(const Expr *expression, int64 *value)
{
	const Const *constant = (const Const *) expression;

	if (!IsA(expression, Const) || constant->constisnull || isinf(kluster_most_of(constant->consttype)))
		return false;
	*value = kluster_integer(constant->consttype, constant->constvalue);
	return true;
}
