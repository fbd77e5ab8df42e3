/*
 * deparse_expression.c: converts expressions to MySQL text. Every expression with an operator is put into
 * parentheses.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "catalog/pg_type.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

#include "read/deparse.h"
#include "base/quote.h"
#include "read/expressions/extremes.h"
#include "read/expressions/precision.h"
#include "read/expressions/special_terms.h"
#include "read/expressions/subquery.h"
#include "read/locking/lock_plan.h"
#include "read/shippable.h"
#include "table/layout/column_layout.h"
#include "table/row_stamps.h"
#include "table/table_shape.h"

static StringInfo
sql_of(KlusterDeparse *deparse)
{
	return &deparse->out->sql;
}

void
kluster_deparse_column(KlusterDeparse *deparse, Index table, AttrNumber attribute)
{
	KlusterStoredColumn column;

	if (OidIsValid(deparse->table))
	{
		kluster_append_identifier(sql_of(deparse), kluster_column_name(deparse->table, attribute));
		return;
	}
	column = kluster_stored_column(deparse, table, attribute);

	kluster_append_alias(sql_of(deparse), table);
	appendStringInfoChar(sql_of(deparse), '.');
	if (attribute == SelfItemPointerAttributeNumber)
		kluster_append_identifier(sql_of(deparse), kluster_table(column.table)->row_column);
	else if (attribute == KLUSTER_BIRTH_ATTRIBUTE || attribute == KLUSTER_VERSION_ATTRIBUTE)
		appendStringInfoString(sql_of(deparse),
							   attribute == KLUSTER_BIRTH_ATTRIBUTE ? KLUSTER_BIRTH : KLUSTER_ROW_VERSION);
	else
		kluster_append_identifier(sql_of(deparse), kluster_column_name(column.table, column.number));
}

static KlusterCodec *
codec_for(const KlusterDeparse *deparse, Oid type, int32 modifier)
{
	KlusterCodec *codec = kluster_comparand_codec(type, modifier);

	kluster_fit_codec(codec, deparse->out->longest);
	return codec;
}

static void
deparse_constant(KlusterDeparse *deparse, Const *constant)
{
	if (constant->constisnull)
		appendStringInfoString(sql_of(deparse), "NULL");
	else
		kluster_append_comparand(sql_of(deparse),
								 codec_for(deparse, constant->consttype, constant->consttypmod),
								 constant->constvalue);
}

/* The pattern of a LIKE is always a constant (shippable.c). */
static bool
has_escape(const char *symbol, const Expr *right)
{
	return strstr(symbol, "LIKE") != NULL &&
		   strchr(TextDatumGetCString(((const Const *) right)->constvalue), '\\') != NULL;
}

static void
deparse_side(KlusterDeparse *deparse, Expr *side, const char *symbol, Expr *other)
{
	bool is_search = !OidIsValid(deparse->table) && (strcmp(symbol, "=") == 0 || strcmp(symbol, "<=>") == 0);
	const char *pattern = is_search ? kluster_equality_pattern(deparse->own, side, other) : "$1";

	if (strcmp(pattern, "$1") == 0 || kluster_has_all_digits(deparse, other))
		kluster_deparse_expression(deparse, side);
	else
		kluster_deparse_term(deparse, pattern, list_make1(side));
}

static void
deparse_infix(KlusterDeparse *deparse, Expr *left, const char *symbol, Expr *right)
{
	if (kluster_deparse_special(deparse, left, symbol, right))
		return;
	appendStringInfoChar(sql_of(deparse), '(');
	deparse_side(deparse, left, symbol, right);
	appendStringInfo(sql_of(deparse), " %s ", symbol);
	deparse_side(deparse, right, symbol, left);
	/*
	 * Without backslash escapes in literals, LIKE has no escape character by default. Only where it is needed, because
	 * MySQL does not accept it in an index.
	 */
	if (has_escape(symbol, right))
		appendStringInfoString(sql_of(deparse), " ESCAPE '\\'");
	appendStringInfoChar(sql_of(deparse), ')');
}

void
kluster_deparse_operation(KlusterDeparse *deparse, OpExpr *operation)
{
	deparse_infix(deparse, linitial(operation->args), kluster_operator_spelling(operation->opno).text,
				  lsecond(operation->args));
}

static void
deparse_distinct(KlusterDeparse *deparse, DistinctExpr *distinct)
{
	appendStringInfoString(sql_of(deparse), "(NOT ");
	deparse_infix(deparse, linitial(distinct->args), "<=>", lsecond(distinct->args));
	appendStringInfoChar(sql_of(deparse), ')');
}

void
kluster_deparse_hole(KlusterDeparse *deparse, KlusterHole hole, Expr *value, Oid type, int32 typmod)
{
	kluster_text_hole(deparse->out, hole, value, type, typmod);
	if (deparse->root != NULL)
		kluster_postpone_error(deparse->out, kluster_risk_of(deparse->root, value));
}

static int
nan_digits_of(const KlusterDeparse *deparse, Expr *expression)
{
	KlusterScope scope = {.own = deparse->own, .root = deparse->root};

	return OidIsValid(deparse->table) ? 0 : kluster_nan_digits_of(&scope, expression);
}

static void
deparse_list(KlusterDeparse *deparse, ScalarArrayOpExpr *operation)
{
	Expr *list = lsecond(operation->args);
	int longest = deparse->out->longest;

	appendStringInfoChar(sql_of(deparse), '(');
	kluster_deparse_expression(deparse, linitial(operation->args));
	appendStringInfoString(sql_of(deparse), operation->useOr ? " IN " : " NOT IN ");
	if (longest == 0)
		deparse->out->longest = nan_digits_of(deparse, linitial(operation->args));
	if (IsA(list, Const))
		kluster_append_list(sql_of(deparse),
							codec_for(deparse, get_element_type(exprType((Node *) list)), -1),
							((Const *) list)->constvalue, !OidIsValid(deparse->table));
	else
		kluster_deparse_hole(deparse, KLUSTER_HOLE_LIST, list, exprType((Node *) list), -1);
	deparse->out->longest = longest;
	appendStringInfoChar(sql_of(deparse), ')');
}

static void
deparse_boolean(KlusterDeparse *deparse, BoolExpr *expression)
{
	const char *separator = expression->boolop == AND_EXPR ? " AND " : " OR ";
	ListCell *cell;

	appendStringInfoString(sql_of(deparse), expression->boolop == NOT_EXPR ? "(NOT " : "(");
	foreach(cell, expression->args)
	{
		if (foreach_current_index(cell) > 0)
			appendStringInfoString(sql_of(deparse), separator);
		kluster_deparse_expression(deparse, lfirst(cell));
	}
	appendStringInfoChar(sql_of(deparse), ')');
}

static void
deparse_test(KlusterDeparse *deparse, Expr *argument, const char *test)
{
	appendStringInfoChar(sql_of(deparse), '(');
	kluster_deparse_expression(deparse, argument);
	appendStringInfo(sql_of(deparse), " IS %s)", test);
}

static const char *
boolean_test(BoolTestType type)
{
	switch (type)
	{
		case IS_TRUE:
			return "TRUE";
		case IS_NOT_TRUE:
			return "NOT TRUE";
		case IS_FALSE:
			return "FALSE";
		case IS_NOT_FALSE:
			return "NOT FALSE";
		case IS_UNKNOWN:
			return "UNKNOWN";
		case IS_NOT_UNKNOWN:
			return "NOT UNKNOWN";
	}
	return NULL;
}

/* Can it be written with nothing but NULL as its values? Casts that lose nothing are not written. */
static bool
may_lack_type(Relids own, Node *node)
{
	List *values = NIL;
	const ListCell *cell;

	if (IsA(node, Const))
		return ((Const *) node)->constisnull;
	if (kluster_is_parameter(own, (Expr *) node))
		return true;
	if (IsA(node, FuncExpr))
		values = ((FuncExpr *) node)->args;
	else if (IsA(node, RelabelType))
		values = list_make1(((RelabelType *) node)->arg);
	else if (IsA(node, CoalesceExpr))
		values = ((CoalesceExpr *) node)->args;
	else if (IsA(node, CaseExpr))
	{
		values = list_make1(((CaseExpr *) node)->defresult);
		foreach(cell, ((CaseExpr *) node)->args)
			values = lappend(values, lfirst_node(CaseWhen, cell)->result);
	}
	foreach(cell, values)
		if (!may_lack_type(own, lfirst(cell)))
			return false;
	return values != NIL;
}

static void
deparse_case(KlusterDeparse *deparse, CaseExpr *choice)
{
	Oid type = getBaseType(choice->casetype);
	int nan_digits = nan_digits_of(deparse, (Expr *) choice);
	ListCell *cell;

	appendStringInfoString(sql_of(deparse), "(CASE");
	foreach(cell, choice->args)
	{
		CaseWhen *when = lfirst_node(CaseWhen, cell);

		appendStringInfoString(sql_of(deparse), " WHEN ");
		kluster_deparse_expression(deparse, when->expr);
		appendStringInfoString(sql_of(deparse), " THEN ");
		kluster_deparse_with_nan(deparse, when->result, nan_digits);
	}
	/* Without a number among its results, MySQL would compute with doubles around it. */
	if (!OidIsValid(deparse->table) && (type == NUMERICOID || isfinite(kluster_most_of(type))) &&
		may_lack_type(deparse->own, (Node *) choice))
		appendStringInfoString(sql_of(deparse), " WHEN FALSE THEN 0");
	appendStringInfoString(sql_of(deparse), " ELSE ");
	kluster_deparse_with_nan(deparse, choice->defresult, nan_digits);
	appendStringInfoString(sql_of(deparse), " END)");
}

static void
deparse_call(KlusterDeparse *deparse, const char *name, List *arguments, int nan_digits)
{
	ListCell *cell;

	appendStringInfo(sql_of(deparse), "%s(", name);
	foreach(cell, arguments)
	{
		if (foreach_current_index(cell) > 0)
			appendStringInfoChar(sql_of(deparse), ',');
		kluster_deparse_with_nan(deparse, lfirst(cell), nan_digits);
	}
	appendStringInfoChar(sql_of(deparse), ')');
}

/* The scale of a decimal, or NULL if its value is. */
static void
deparse_scale(KlusterDeparse *deparse, Expr *expression)
{
	KlusterScope scope = {.own = deparse->own, .root = deparse->root};
	KlusterTerm term;

	(void) kluster_term(&scope, expression, &term);
	if (term.has_scales)
		kluster_deparse_term(deparse, term.scale_pattern, term.operands);
	else if (IsA(expression, Const))
		appendStringInfoString(sql_of(deparse), term.is_null ? "NULL" : psprintf("%d", term.scale));
	else
		kluster_deparse_term(deparse, psprintf("IF($1 IS NULL, NULL, %d)", term.scale),
							 list_make1(expression));
}

static bool
is_integer(Node *node)
{
	Oid function = IsA(node, FuncExpr) ? ((FuncExpr *) node)->funcid : InvalidOid;

	return isfinite(kluster_most_of(getBaseType(exprType(node)))) || function == F_NUMERIC_INT2 ||
		   function == F_NUMERIC_INT4 || function == F_NUMERIC_INT8;
}

/* MySQL sums integers as decimals, which never overflow. And it takes NULL for a double, which would make the result inexact. */
static const char *
with_integer_operands(const KlusterDeparse *deparse, const KlusterTerm *term)
{
	StringInfoData pattern;

	initStringInfo(&pattern);
	for (const char *at = term->pattern; *at != '\0'; at++)
	{
		Node *operand = *at == '$' ? list_nth(term->operands, at[1] - '1') : NULL;

		if (operand != NULL && is_integer(operand) &&
			(contain_agg_clause(operand) || contain_subplans(operand) ||
			 (!OidIsValid(deparse->table) && may_lack_type(deparse->own, operand))))
			appendStringInfo(&pattern, "CAST($%c AS SIGNED)", *++at);
		else
			appendStringInfoChar(&pattern, *at);
	}
	return pattern.data;
}

static bool
lacks_room(const KlusterDeparse *deparse, const Expr *expression)
{
	const Var *column = (const Var *) expression;
	KlusterStoredColumn stored;

	if (!IsA(expression, Var) || !bms_is_member(column->varno, deparse->own))
		return false;
	stored = kluster_stored_column(deparse, column->varno, column->varattno);
	/* Jobs read columns with room through tables that they declare. */
	return kluster_lacks_room(stored.table, stored.number) && kluster_is_managed(stored.table);
}

/* The test for a sentinel, also of a date or timestamp; or the value without this test. */
static void
deparse_around_sentinel(KlusterDeparse *deparse, Expr *expression, bool is_test)
{
	KlusterScope scope = {.own = deparse->own, .root = deparse->root};
	KlusterTerm term;

	(void) kluster_term(&scope, expression, &term);
	term.pattern = is_test ? term.nan_test : term.unguarded;
	if (term.pattern != NULL)
		kluster_deparse_term(deparse, with_integer_operands(deparse, &term), term.operands);
	else if (lacks_room(deparse, expression))
		appendStringInfoString(sql_of(deparse), "FALSE");
	else if (kluster_is_moment(term.form))
		kluster_deparse_term(deparse,
							 "$1 IN (TIMESTAMP'" KLUSTER_INFINITE_PAST "', TIMESTAMP'" KLUSTER_INFINITE_FUTURE
							 "')",
							 list_make1(expression));
	else
		kluster_deparse_term(deparse, psprintf("$1 = %s", kluster_nan_text(term.nan_digits)),
							 list_make1(expression));
}

void
kluster_deparse_term(KlusterDeparse *deparse, const char *pattern, const List *operands)
{
	while (*pattern != '\0')
	{
		char sign = *pattern++;
		char *end;
		Expr *operand;

		if (strchr("$#~@", sign) == NULL)
		{
			appendStringInfoChar(sql_of(deparse), sign);
			continue;
		}
		operand = list_nth(operands, (int) strtol(pattern, &end, 10) - 1);
		if (sign == '~' || sign == '@')
			deparse_around_sentinel(deparse, operand, sign == '~');
		else
			(sign == '$' ? kluster_deparse_expression : deparse_scale)(deparse, operand);
		pattern = end;
	}
}

/* False, and appends nothing, if the expression has no pattern. */
static bool
deparse_by_pattern(KlusterDeparse *deparse, Expr *expression)
{
	KlusterScope scope = {.own = deparse->own, .root = deparse->root};
	KlusterTerm term;

	if (OidIsValid(deparse->table) || IsA(expression, BoolExpr) || kluster_is_plain(expression) ||
		!kluster_term(&scope, expression, &term) || term.pattern == NULL)
		return false;
	if (IsA(expression, Aggref))
		term.pattern = kluster_exact_aggregate(deparse, (Aggref *) expression, term.pattern);
	deparse->out->may_fail |= term.may_fail;
	kluster_deparse_term(deparse, with_integer_operands(deparse, &term), term.operands);
	return true;
}

void
kluster_deparse_expression(KlusterDeparse *deparse, Expr *expression)
{
	Node *node = (Node *) expression;

	if (kluster_is_parameter(deparse->own, expression))
	{
		kluster_deparse_hole(deparse, KLUSTER_HOLE_COMPARAND, expression, exprType(node), exprTypmod(node));
		return;
	}
	if (IsA(expression, Aggref) && kluster_deparse_long(deparse, expression))
		return;
	if (deparse_by_pattern(deparse, expression) || kluster_deparse_long(deparse, expression))
		return;
	switch (nodeTag(expression))
	{
		case T_Var:
			kluster_deparse_column(deparse, ((Var *) expression)->varno, ((Var *) expression)->varattno);
			break;
		case T_Const:
			deparse_constant(deparse, (Const *) expression);
			break;
		case T_RelabelType:
			kluster_deparse_expression(deparse, ((RelabelType *) expression)->arg);
			break;
		case T_OpExpr:
			kluster_deparse_operation(deparse, (OpExpr *) expression);
			break;
		case T_DistinctExpr:
			deparse_distinct(deparse, (DistinctExpr *) expression);
			break;
		case T_FuncExpr:
			deparse_call(deparse, kluster_function_spelling(((FuncExpr *) expression)->funcid).text,
						 ((FuncExpr *) expression)->args, 0);
			break;
		case T_CaseExpr:
			deparse_case(deparse, (CaseExpr *) expression);
			break;
		case T_CoalesceExpr:
			deparse_call(deparse, "COALESCE", ((CoalesceExpr *) expression)->args,
						 nan_digits_of(deparse, expression));
			break;
		case T_ScalarArrayOpExpr:
			deparse_list(deparse, (ScalarArrayOpExpr *) expression);
			break;
		case T_RowCompareExpr:
			kluster_deparse_expression(deparse, kluster_expand_rows((RowCompareExpr *) expression));
			break;
		case T_BoolExpr:
			deparse_boolean(deparse, (BoolExpr *) expression);
			break;
		case T_NullTest:
			deparse_test(deparse, ((NullTest *) expression)->arg,
						 ((NullTest *) expression)->nulltesttype == IS_NULL ? "NULL" : "NOT NULL");
			break;
		case T_BooleanTest:
			deparse_test(deparse, ((BooleanTest *) expression)->arg,
						 boolean_test(((BooleanTest *) expression)->booltesttype));
			break;
		case T_SubPlan:
		case T_AlternativeSubPlan:
			kluster_deparse_subquery(deparse, expression);
			break;
		default:
			elog(ERROR, "an expression of type %d is not for a shard", (int) nodeTag(expression));
	}
}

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
		appendStringInfoString(sql_of(deparse), foreach_current_index(cell) == 0 ? prefix : " AND ");
		deparse_condition(deparse, lfirst(cell));
	}
}

char *
kluster_deparse_definition(Oid relid, List *conditions)
{
	KlusterText text;
	KlusterDeparse deparse = {.own = bms_make_singleton(1), .out = &text, .table = relid};
	KlusterForm form;
	ListCell *cell;

	foreach(cell, conditions)
		if (!kluster_ships_in_definition(deparse.own, lfirst(cell), &form) || form != KLUSTER_BOOLEAN)
			return NULL;
	kluster_text_init(&text);
	kluster_deparse_conditions(&deparse, "", conditions);
	return text.expressions == NIL ? kluster_for_definition(text.sql.data) : NULL;
}
