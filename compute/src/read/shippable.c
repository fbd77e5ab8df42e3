/*
 * shippable.c: which expressions a shard can compute with the same result as PostgreSQL.
 *
 * Only operations with proven equal results are sent: comparisons and logic here, all others in expressions/. These are excluded on
 * purpose:
 * - division of numeric, and arithmetic of real and double: scales, rounding and errors differ;
 * - functions that depend on a locale (lower, upper, ILIKE, regular expressions) or on session settings;
 * - casts from and to text;
 * - comparisons between families of types, because MySQL would convert one side in its own way.
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_aggregate.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "read/aggregate_result.h"
#include "read/expressions/special_terms.h"
#include "read/expressions/subquery.h"
#include "read/shippable.h"
#include "types/value.h"

/* Longer lists of constants are evaluated by PostgreSQL. */
#define MAX_LIST_ITEMS 10000

/* So are larger computations: patterns repeat their operands, and MySQL's stack limits the depth. */
#define MAX_TERM_SIZE 500

/* The characters of a pattern that count as one operation. */
#define OPERATION_LENGTH 16

typedef enum Need
{
	NEED_EQUALITY, /* both sides of one family that has equality */
	NEED_ORDER,	   /* and order, in the collation of the operator */
	NEED_BYTES,	   /* text, which the operator compares by bytes in every collation */
	NEED_NUMBERS,  /* or moments; see expressions/ */
	NEED_TEXTS,
	NEED_PATTERN /* text and a constant pattern that does not end in an escape */
} Need;

typedef struct Operator
{
	const char *name;
	const char *remote;
	Need need;
} Operator;

static const Operator operators[] = {
	/* MySQL compares stored values like PostgreSQL: text by bytes, decimals exactly, times in UTC. */
	{"=", "=", NEED_EQUALITY},
	{"<>", "<>", NEED_EQUALITY},
	{"<", "<", NEED_ORDER},
	{"<=", "<=", NEED_ORDER},
	{">", ">", NEED_ORDER},
	{">=", ">=", NEED_ORDER},
	{"~<~", "<", NEED_BYTES},
	{"~<=~", "<=", NEED_BYTES},
	{"~>~", ">", NEED_BYTES},
	{"~>=~", ">=", NEED_BYTES},
	{"+", "+", NEED_NUMBERS},
	{"-", "-", NEED_NUMBERS},
	{"*", "*", NEED_NUMBERS},
	{"/", "DIV", NEED_NUMBERS},
	{"%", "%", NEED_NUMBERS},
	{"||", "||", NEED_TEXTS},
	/* In both, LIKE is case-sensitive and works on characters, with the backslash as escape character. */
	{"~~", "LIKE", NEED_PATTERN},
	{"!~~", "NOT LIKE", NEED_PATTERN},
};

typedef struct Function
{
	Oid function;
	KlusterSpelling spelling;
	KlusterForm argument;
	KlusterForm result;
} Function;

static const Function functions[] = {
	/* Casts to wider integers: MySQL compares integers of all sizes exactly. */
	{F_INT4_INT2, {"", true}, KLUSTER_INTEGER, KLUSTER_INTEGER},
	{F_INT8_INT2, {"", true}, KLUSTER_INTEGER, KLUSTER_INTEGER},
	{F_INT8_INT4, {"", true}, KLUSTER_INTEGER, KLUSTER_INTEGER},
	/* Integers and decimals are compared exactly. */
	{F_NUMERIC_INT2, {"", true}, KLUSTER_INTEGER, KLUSTER_DECIMAL},
	{F_NUMERIC_INT4, {"", true}, KLUSTER_INTEGER, KLUSTER_DECIMAL},
	{F_NUMERIC_INT8, {"", true}, KLUSTER_INTEGER, KLUSTER_DECIMAL},
	/* Every real can be represented as a double. */
	{F_FLOAT8_FLOAT4, {"", true}, KLUSTER_FLOAT, KLUSTER_FLOAT},
	/* Characters, and bytes of UTF-8. */
	{F_LENGTH_TEXT, {"CHAR_LENGTH", true}, KLUSTER_TEXT, KLUSTER_INTEGER},
	{F_CHAR_LENGTH_TEXT, {"CHAR_LENGTH", true}, KLUSTER_TEXT, KLUSTER_INTEGER},
	{F_OCTET_LENGTH_TEXT, {"OCTET_LENGTH", true}, KLUSTER_TEXT, KLUSTER_INTEGER},
	{F_OCTET_LENGTH_BYTEA, {"OCTET_LENGTH", true}, KLUSTER_BYTES, KLUSTER_INTEGER},
};

static const Operator *
find_operator(Oid oid)
{
	HeapTuple tuple;
	const char *name;
	const Operator *found = NULL;

	if (oid >= FirstGenbkiObjectId)
		return NULL;
	tuple = SearchSysCache1(OPEROID, ObjectIdGetDatum(oid));
	if (!HeapTupleIsValid(tuple))
		return NULL;
	name = NameStr(((Form_pg_operator) GETSTRUCT(tuple))->oprname);
	for (size_t i = 0; found == NULL && i < lengthof(operators); i++)
		if (strcmp(operators[i].name, name) == 0)
			found = &operators[i];
	ReleaseSysCache(tuple);
	return found;
}

static const Function *
find_function(Oid function)
{
	for (size_t i = 0; i < lengthof(functions); i++)
		if (functions[i].function == function)
			return &functions[i];
	return NULL;
}

KlusterSpelling
kluster_operator_spelling(Oid operator)
{
	const Operator *found = find_operator(operator);

	if (found == NULL)
		elog(ERROR, "shards do not have operator %u", operator);
	return (KlusterSpelling){found->remote, false};
}

KlusterSpelling
kluster_function_spelling(Oid function)
{
	const Function *found = find_function(function);

	if (found == NULL)
		elog(ERROR, "shards do not have function %u", function);
	return found->spelling;
}

static bool
is_number(KlusterForm form)
{
	return form == KLUSTER_INTEGER || form == KLUSTER_DECIMAL;
}

static bool
same_family(KlusterForm left, KlusterForm right)
{
	return left == right || (is_number(left) && is_number(right));
}

static bool
is_deterministic(Oid collation)
{
	return !OidIsValid(collation) || get_collation_isdeterministic(collation);
}

/* Those of its operands are in conflict, for which PostgreSQL raises an error. */
static bool
lacks_collation(const KlusterScope *scope, KlusterForm form, Oid collation)
{
	return !scope->is_definition && (form == KLUSTER_TEXT || form == KLUSTER_PADDED) &&
		   !OidIsValid(collation);
}

static bool
has_equality(KlusterForm form, Oid collation)
{
	KlusterType type = {.form = form};

	return kluster_has_equality(&type) && is_deterministic(collation);
}

static bool
has_order(KlusterForm form, Oid collation)
{
	KlusterType type = {.form = form};

	return kluster_has_order(&type, collation);
}

/*
 * UPDATE ... SET (a, b) = (SELECT ...) assigns expressions that look like parameters, but have a different
 * value for each row.
 */
static bool
has_row_parameter(Node *node, void *context)
{
	if (node == NULL)
		return false;
	if (IsA(node, Param) && ((Param *) node)->paramkind == PARAM_MULTIEXPR)
		return true;
	return expression_tree_walker(node, has_row_parameter, context);
}

bool
kluster_is_value(Relids own, Expr *expression)
{
	Node *node = (Node *) expression;

	return !bms_overlap(pull_varnos(NULL, node), own) && !contain_volatile_functions(node) &&
		   !contain_subplans(node) && !has_row_parameter(node, NULL);
}

bool
kluster_is_parameter(Relids own, Expr *expression)
{
	KlusterForm form;
	Oid element;

	if (IsA(expression, Const) || !kluster_is_value(own, expression) ||
		contain_agg_clause((Node *) expression) || contain_window_function((Node *) expression))
		return false;
	element = get_element_type(getBaseType(exprType((Node *) expression)));
	/* Shards do not have the largest floats in order, and the value is known only at execution. */
	return kluster_comparand_form(OidIsValid(element) ? element : exprType((Node *) expression),
								  OidIsValid(element) ? -1 : exprTypmod((Node *) expression), &form) &&
		   form != KLUSTER_FLOAT;
}

static bool
is_constant_pattern(Expr *expression)
{
	Const *pattern = (Const *) expression;
	int escapes = 0;
	char *like;

	if (!IsA(expression, Const) || pattern->consttype != TEXTOID || pattern->constisnull)
		return false;
	like = TextDatumGetCString(pattern->constvalue);
	for (size_t length = strlen(like); length > 0 && like[length - 1] == '\\'; length--)
		escapes++;
	return escapes % 2 == 0;
}

/* Does the substitute of an infinite number compare with all values of the other side like infinity? */
static bool
is_beyond(const KlusterTerm *one, const KlusterTerm *other)
{
	return !one->may_be_infinite || other->most <= KLUSTER_FINITE_NUMBERS;
}

/* `symbol`: of MySQL. */
static bool
are_comparable(const KlusterScope *scope, const char *symbol, const KlusterTerm *left,
			   const KlusterTerm *right, KlusterTerm *term)
{
	if (kluster_is_moment(left->form) && kluster_is_moment(right->form))
		return kluster_compare_moments(scope, symbol, left, right, term);
	return same_family(left->form, right->form) && is_beyond(left, right) && is_beyond(right, left);
}

static bool
matches_pattern(const KlusterScope *scope, const Operator *found, const OpExpr *operation, KlusterForm form,
				KlusterTerm *term)
{
	const Const *like = lsecond(operation->args);

	if (!is_deterministic(operation->inputcollid) || !is_constant_pattern((Expr *) like))
		return false;
	return form == KLUSTER_TEXT ||
		   (form == KLUSTER_PADDED && !scope->is_definition &&
			kluster_match_padded(found->remote, TextDatumGetCString(like->constvalue), term));
}

static bool
comparison_term(const KlusterScope *scope, const Operator *found, const OpExpr *operation, KlusterTerm *term)
{
	const char *symbol = IsA(operation, DistinctExpr) ? "<=>" : found->remote;
	KlusterTerm left;
	KlusterTerm right;

	if (list_length(operation->args) != 2 ||
		!kluster_add_operand(scope, term, linitial(operation->args), &left) ||
		!kluster_add_operand(scope, term, lsecond(operation->args), &right))
		return false;
	term->form = KLUSTER_BOOLEAN;
	if (found->need == NEED_PATTERN)
		return matches_pattern(scope, found, operation, left.form, term);
	if (found->need == NEED_BYTES)
		return left.form == right.form && (left.form == KLUSTER_TEXT || left.form == KLUSTER_PADDED);
	if (lacks_collation(scope, left.form, operation->inputcollid))
		return false;
	if (!(found->need == NEED_ORDER ? has_order : has_equality)(left.form, operation->inputcollid) ||
		!are_comparable(scope, symbol, &left, &right, term) ||
		(!scope->is_definition && !kluster_compares_special(&left, &right, found->need == NEED_ORDER)))
		return false;
	if (IsA(operation, DistinctExpr) && term->pattern != NULL)
		term->pattern = psprintf("(NOT %s)", term->pattern);
	return true;
}

static bool
is_moment_type(Oid type)
{
	KlusterForm form;

	return kluster_comparand_form(type, -1, &form) && kluster_is_moment(form);
}

static bool
arithmetic_term(const KlusterScope *scope, const OpExpr *operation, char sign, KlusterTerm *term)
{
	bool has_two = list_length(operation->args) == 2;
	KlusterTerm left;
	KlusterTerm right;

	if (has_two &&
		(is_moment_type(operation->opresulttype) || is_moment_type(exprType(linitial(operation->args)))))
		return !scope->is_definition && kluster_moment_arithmetic_term(scope, operation, sign, term);
	return kluster_add_operand(scope, term, linitial(operation->args), &left) &&
		   (!has_two || kluster_add_operand(scope, term, lsecond(operation->args), &right)) &&
		   kluster_arithmetic_term(scope, operation, sign, &left, has_two ? &right : NULL, term);
}

static bool
operation_term(const KlusterScope *scope, const OpExpr *operation, KlusterTerm *term)
{
	const Operator *found = find_operator(operation->opno);

	if (found == NULL || (IsA(operation, DistinctExpr) && found->need != NEED_EQUALITY))
		return false;
	if (found->need == NEED_NUMBERS)
		return arithmetic_term(scope, operation, found->name[0], term);
	if (found->need == NEED_TEXTS)
		return !scope->is_definition &&
			   kluster_string_function_term(scope, get_opcode(operation->opno), operation->args, term);
	return comparison_term(scope, found, operation, term);
}

/* Gives `items` the form of the list. If `needs_most`, also its largest magnitude. */
static bool
constant_list_term(const Const *list, bool needs_most, KlusterTerm *items)
{
	ArrayType *array;
	Oid element = get_element_type(list->consttype);
	ArrayIterator iterator;
	Datum value;
	bool is_null;
	KlusterCodec *codec;

	if (!OidIsValid(element) || list->constisnull || !kluster_comparand_form(element, -1, &items->form))
		return false;
	array = DatumGetArrayTypeP(list->constvalue);
	if (ArrayGetNItems(ARR_NDIM(array), ARR_DIMS(array)) > MAX_LIST_ITEMS)
		return false;
	codec = kluster_comparand_codec(element, -1);
	iterator = array_create_iterator(array, 0, NULL);
	items->most = 0;
	while (array_iterate(iterator, &value, &is_null))
	{
		KlusterTerm item = {0};

		if (!is_null && !kluster_is_comparand(codec, value))
			return false;
		if (needs_most && kluster_constant_term(makeConst(element, -1, InvalidOid, get_typlen(element), value,
														  is_null, get_typbyval(element)),
												&item))
			items->most = Max(items->most, item.most);
	}
	return true;
}

/* = ANY becomes IN, and <> ALL becomes NOT IN; both treat NULLs in the same way. */
static bool
list_term(const KlusterScope *scope, const ScalarArrayOpExpr *operation, KlusterTerm *term)
{
	const Operator *found = find_operator(operation->opno);
	Expr *list = lsecond(operation->args);
	KlusterTerm left;
	KlusterTerm items = {.most = HUGE_VAL};
	bool is_substitute;

	if (found == NULL || strcmp(found->remote, operation->useOr ? "=" : "<>") != 0 ||
		!kluster_add_operand(scope, term, linitial(operation->args), &left) || left.is_counted ||
		lacks_collation(scope, left.form, operation->inputcollid) ||
		(left.is_only_compared && !scope->is_definition))
		return false;
	is_substitute = left.may_be_infinite && !kluster_is_moment(left.form);
	if (IsA(list, Const))
	{
		if (!constant_list_term((Const *) list, is_substitute, &items))
			return false;
	}
	else if (!kluster_is_parameter(scope->own, list) ||
			 !kluster_comparand_form(get_element_type(getBaseType(exprType((Node *) list))), -1, &items.form))
		return false;
	term->form = KLUSTER_BOOLEAN;
	return same_family(left.form, items.form) && has_equality(left.form, operation->inputcollid) &&
		   (!is_substitute || is_beyond(&left, &items));
}

/* The other functions, by the type of the argument that they work on. */
static bool
computed_function_term(const KlusterScope *scope, const FuncExpr *call, KlusterTerm *term)
{
	KlusterForm form;

	if (scope->is_definition || call->funcid >= FirstGenbkiObjectId || call->args == NIL ||
		!kluster_comparand_form(exprType(linitial(call->args)), -1, &form))
		return false;
	if (kluster_is_moment(form) ||
		(list_length(call->args) > 1 && is_moment_type(exprType(lsecond(call->args)))))
		return kluster_moment_function_term(scope, call, term);
	if (form == KLUSTER_TEXT || form == KLUSTER_PADDED)
		return kluster_string_function_term(scope, call->funcid, call->args, term);
	return kluster_number_function_term(scope, call, term);
}

static bool
function_term(const KlusterScope *scope, const FuncExpr *call, KlusterTerm *term)
{
	const Function *found = find_function(call->funcid);
	KlusterTerm argument;

	if (found == NULL)
		return computed_function_term(scope, call, term);
	if (!kluster_add_operand(scope, term, linitial(call->args), &argument))
		return false;
	term->form = found->result;
	term->scale = argument.scale;
	term->most = found->spelling.text[0] == '\0' ? argument.most : MaxAllocSize;
	return argument.form == found->argument;
}

/* Values are computed before the statement is sent, so they must not count on the conditions before them. */
static bool
logic_term(const KlusterScope *scope, List *conditions, KlusterTerm *term)
{
	ListCell *cell;

	term->form = KLUSTER_BOOLEAN;
	foreach(cell, conditions)
	{
		KlusterTerm condition;

		if (!kluster_add_operand(scope, term, lfirst(cell), &condition) ||
			condition.form != KLUSTER_BOOLEAN ||
			(condition.has_risky_value && foreach_current_index(cell) > 0 && !scope->is_definition))
			return false;
	}
	return true;
}

static bool
null_test_term(const KlusterScope *scope, const NullTest *test, KlusterTerm *term)
{
	KlusterTerm tested;

	term->form = KLUSTER_BOOLEAN;
	return !test->argisrow && kluster_add_operand(scope, term, test->arg, &tested);
}

static bool
is_oid(Oid type)
{
	return getBaseType(type) == OIDOID;
}

/* varchar used as text, or a domain used as its base type. Between oid and integer, the sign would change. */
static bool
relabel_term(const KlusterScope *scope, const RelabelType *relabel, KlusterTerm *term)
{
	KlusterTerm inner;
	KlusterForm form;

	if (!kluster_add_operand(scope, term, relabel->arg, &inner) ||
		!kluster_comparand_form(relabel->resulttype, relabel->resulttypmod, &form))
		return false;
	kluster_take_values(term, &inner);
	term->is_null = inner.is_null;
	term->scale_pattern = "#1";
	return form == inner.form && (form != KLUSTER_INTEGER || scope->is_definition ||
								  is_oid(relabel->resulttype) == is_oid(exprType((Node *) relabel->arg)));
}

/* A NULL constant, which no shard can compute, if the family lacks the operator. */
static Expr *
compare_members(const RowCompareExpr *comparison, int position, int strategy)
{
	Oid left;
	Oid right;
	Oid operator;

	op_input_types(list_nth_oid(comparison->opnos, position), &left, &right);
	operator=
		get_opfamily_member(list_nth_oid(comparison->opfamilies, position), left, right, (int16) strategy);
	if (!OidIsValid(operator))
		return (Expr *) makeNullConst(VOIDOID, -1, InvalidOid);
	return make_opclause(operator, BOOLOID, false, copyObject(list_nth(comparison->largs, position)),
						 copyObject(list_nth(comparison->rargs, position)), InvalidOid,
						 list_nth_oid(comparison->inputcollids, position));
}

Expr *
kluster_expand_rows(const RowCompareExpr *comparison)
{
	int last = list_length(comparison->opnos) - 1;
	int strategy = get_op_opfamily_strategy(llast_oid(comparison->opnos), llast_oid(comparison->opfamilies));
	int strict = strategy < BTEqualStrategyNumber ? BTLessStrategyNumber : BTGreaterStrategyNumber;
	Expr *rest = compare_members(comparison, last, strategy);

	for (int i = last - 1; i >= 0; i--)
		rest = make_orclause(list_make2(
			compare_members(comparison, i, strict),
			make_andclause(list_make2(compare_members(comparison, i, BTEqualStrategyNumber), rest))));
	return rest;
}

static bool
node_term(const KlusterScope *scope, Expr *expression, KlusterTerm *term)
{
	switch (nodeTag(expression))
	{
		case T_Var:
			return kluster_column_term(scope, (Var *) expression, term);
		case T_Const:
			return kluster_constant_term((Const *) expression, term);
		case T_RelabelType:
			return relabel_term(scope, (RelabelType *) expression, term);
		case T_OpExpr:
		case T_DistinctExpr:
			return operation_term(scope, (OpExpr *) expression, term);
		case T_FuncExpr:
			return function_term(scope, (FuncExpr *) expression, term);
		case T_CaseExpr:
		case T_CoalesceExpr:
		case T_NullIfExpr:
		case T_MinMaxExpr:
			return kluster_choice_term(scope, expression, term);
		case T_ScalarArrayOpExpr:
			return list_term(scope, (ScalarArrayOpExpr *) expression, term);
		case T_RowCompareExpr:
			return logic_term(scope, list_make1(kluster_expand_rows((RowCompareExpr *) expression)), term);
		case T_BoolExpr:
			return logic_term(scope, ((BoolExpr *) expression)->args, term);
		case T_NullTest:
			return null_test_term(scope, (NullTest *) expression, term);
		case T_BooleanTest:
			return logic_term(scope, list_make1(((BooleanTest *) expression)->arg), term);
		case T_SubPlan:
		case T_AlternativeSubPlan:
			return kluster_subquery_term(scope, expression, term);
		case T_Aggref:
			return kluster_result_kind(expression) == KLUSTER_ONE_FIELD &&
				   kluster_aggregate_term(scope, (Aggref *) expression, term);
		default:
			return false;
	}
}

bool
kluster_term(const KlusterScope *scope, Expr *expression, KlusterTerm *term)
{
	const char *pattern;
	int uses = 0;

	check_stack_depth();
	*term = (KlusterTerm){.size = 1};
	if (kluster_is_parameter(scope->own, expression))
		return kluster_parameter_term(expression, term);
	if (!node_term(scope, expression, term))
		return false;
	if (term->pattern == NULL)
		return true;
	/* The tests for NaN are not repeated within each other. */
	pattern = term->unguarded != NULL ? term->unguarded : term->pattern;
	for (const char *at = strpbrk(pattern, "$@~"); at != NULL; at = strpbrk(at + 1, "$@~"))
		uses++;
	term->size = term->size * uses / Max(list_length(term->operands), 1) +
				 (int) strlen(term->pattern) / OPERATION_LENGTH;
	return term->size <= MAX_TERM_SIZE;
}

static bool
term_in_query(Relids own, Expr *expression, KlusterTerm *term)
{
	KlusterScope scope = {.own = own};

	return kluster_term(&scope, expression, term);
}

bool
kluster_ships(Relids own, Expr *expression, KlusterForm *form)
{
	KlusterTerm term;

	if (!term_in_query(own, expression, &term))
		return false;
	*form = term.form;
	return !term.is_counted && (!term.may_be_infinite || kluster_is_moment(term.form));
}

bool
kluster_ships_in_definition(Relids own, Expr *expression, KlusterForm *form)
{
	KlusterScope scope = {.own = own, .is_definition = true};
	KlusterTerm term;

	if (!kluster_term(&scope, expression, &term))
		return false;
	*form = term.form;
	return true;
}

bool
kluster_ships_condition(Relids own, Expr *condition)
{
	KlusterForm form;

	return kluster_ships(own, condition, &form) && form == KLUSTER_BOOLEAN;
}

static const Expr *
without_relabel(const Expr *expression)
{
	return IsA(expression, RelabelType) ? ((const RelabelType *) expression)->arg : expression;
}

static bool
is_leaf(const Expr *expression)
{
	expression = without_relabel(expression);
	return IsA(expression, Var) || IsA(expression, Const) || IsA(expression, Param);
}

bool
kluster_is_plain(const Expr *expression)
{
	const OpExpr *operation = (const OpExpr *) expression;

	if (!IsA(expression, OpExpr))
		return is_leaf(expression);
	return operation->opresulttype == BOOLOID && list_length(operation->args) == 2 &&
		   is_leaf(linitial(operation->args)) && is_leaf(lsecond(operation->args)) &&
		   operation->opfuncid != F_BPCHARLIKE && operation->opfuncid != F_BPCHARNLIKE &&
		   OidIsValid(operation->opfuncid);
}

bool
kluster_may_fail(Relids own, Expr *expression)
{
	KlusterTerm term;

	return !kluster_is_plain(expression) && (contain_subplans((Node *) expression) ||
											 (term_in_query(own, expression, &term) && term.may_fail));
}

bool
kluster_ships_restriction(Relids own, const RestrictInfo *condition)
{
	KlusterTerm term;

	return term_in_query(own, condition->clause, &term) && term.form == KLUSTER_BOOLEAN &&
		   (!term.may_fail || condition->security_level == 0);
}

/* MySQL may sort or group the rows of the first table before it knows which of them the join keeps. */
static bool
key_term(Relids own, Expr *expression, KlusterTerm *term)
{
	return term_in_query(own, expression, term) && (!term->may_fail || bms_membership(own) != BMS_MULTIPLE ||
													contain_agg_clause((Node *) expression));
}

/*
 * Of equal values that look different, the systems may choose different ones to represent the group: 0 and -0, or 1.0 and 1.00.
 * Only a column of char(n) has a length to which its values are padded again.
 */
bool
kluster_ships_grouping(Relids own, Expr *expression)
{
	KlusterTerm term;

	return !IsA(expression, Const) && key_term(own, expression, &term) && !term.has_scales &&
		   !term.is_only_compared && (term.form != KLUSTER_FLOAT || term.scale == 0) &&
		   (term.form != KLUSTER_PADDED || IsA(expression, Var)) &&
		   has_equality(term.form, exprCollation((Node *) expression));
}

bool
kluster_ships_ordering(Relids own, Expr *expression, Oid collation)
{
	KlusterTerm term;

	return key_term(own, expression, &term) && has_order(term.form, collation);
}

bool
kluster_ships_assignment(Relids own, Expr *expression)
{
	KlusterTerm term;

	return term_in_query(own, expression, &term) && !term.is_counted && !term.is_only_compared &&
		   (term.form == KLUSTER_INTEGER || (term.form == KLUSTER_DECIMAL && !term.may_be_infinite) ||
			term.form == KLUSTER_BOOLEAN);
}

List *
kluster_with_subqueries(const RelOptInfo *rel)
{
	List *found = NIL;
	ListCell *cell;

	foreach(cell, rel->baserestrictinfo)
		if (!lfirst_node(RestrictInfo, cell)->pseudoconstant &&
			contain_subplans((Node *) lfirst_node(RestrictInfo, cell)->clause))
			found = lappend(found, lfirst(cell));
	return found;
}

static Cost
cost_of(PlannerInfo *root, Node *condition)
{
	QualCost cost;

	cost_qual_eval_node(&cost, condition, root);
	return cost.per_tuple;
}

List *
kluster_cheapest_first(PlannerInfo *root, const List *conditions)
{
	List *sorted = NIL;
	const ListCell *cell;

	foreach(cell, conditions)
	{
		int place = list_length(sorted);

		while (place > 0 && cost_of(root, list_nth(sorted, place - 1)) > cost_of(root, lfirst(cell)))
			place--;
		sorted = list_insert_nth(sorted, place, lfirst(cell));
	}
	return sorted;
}
