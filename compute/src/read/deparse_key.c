/*
 * deparse_key.c: the expressions of unique indexes as MySQL text.
 *
 * Here a shard also computes lower(). It does not know the capital letters that came to Unicode after version 9, so rows with
 * such letters are refused, and queries do not use it.
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_type.h"
#include "nodes/nodeFuncs.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "base/quote.h"
#include "read/deparse.h"
#include "read/shippable.h"
#include "types/text_key.h"

static bool append_text(KlusterDeparse *deparse, Expr *expression);

/* The collation C changes only the letters A to Z, and ICU looks at the letters beside. */
static bool
lowers_like_shard(Oid collation)
{
	return collation == DEFAULT_COLLATION_OID && !kluster_is_c_ctype(collation);
}

/*
 * Capital letters for which MySQL's LOWER() differs, as the first bytes of their hexadecimal UTF-8. Two of Latin, because it
 * cuts the text when a letter needs more bytes; then later ones: Georgian, Glagolitic, Latin, Osage, Vithkuqi, Garay,
 * Medefaidrin and Adlam. MySQL has no characters beyond U+FFFF in the definition of an index.
 */
#define UNKNOWN_LETTERS \
	"C8BA|C8BE|E1B2(89|[9AB])|E2B0AF|EA9E(A[EF]|B)|EA9F[89AB]|F09092|F09093|F09095|F09096|F090B5|F090B6|F096B9|F09EA4"

/* MySQL has no function that raises an error, so a number that is too large does it (constraints/violation.c). */
static bool
append_lower(KlusterDeparse *deparse, Expr *argument)
{
	KlusterText text;
	KlusterDeparse inner = {.own = deparse->own, .out = &text, .table = deparse->table};

	kluster_text_init(&text);
	if (!append_text(&inner, argument) || text.expressions != NIL)
		return false;
	appendStringInfo(&deparse->out->sql,
					 "LOWER(LEFT(%s, CASE WHEN REGEXP_LIKE(HEX(%s), '^(..)*(" UNKNOWN_LETTERS
					 ")') THEN 18446744073709551615 + CHAR_LENGTH(%s) ELSE 512 END))",
					 text.sql.data, text.sql.data, text.sql.data);
	return true;
}

/* One of PostgreSQL's own operators with this name and two operands. */
static bool
is_operation(const Expr *expression, const char *name)
{
	const OpExpr *operation = (const OpExpr *) expression;

	return IsA(expression, OpExpr) && operation->opno < FirstGenbkiObjectId &&
		   list_length(operation->args) == 2 && strcmp(get_opname(operation->opno), name) == 0;
}

typedef bool (*AppendPart)(KlusterDeparse *deparse, Expr *expression);

/* Appends "<before>one<between>other)". */
static bool
append_pair(KlusterDeparse *deparse, const char *before, const char *between, const List *pair,
			AppendPart append)
{
	appendStringInfoString(&deparse->out->sql, before);
	if (!append(deparse, linitial(pair)))
		return false;
	appendStringInfoString(&deparse->out->sql, between);
	if (!append(deparse, lsecond(pair)))
		return false;
	appendStringInfoChar(&deparse->out->sql, ')');
	return true;
}

static bool
append_text(KlusterDeparse *deparse, Expr *expression)
{
	KlusterForm form;

	if (IsA(expression, RelabelType))
		return append_text(deparse, ((RelabelType *) expression)->arg);
	if (IsA(expression, FuncExpr) && ((FuncExpr *) expression)->funcid == F_LOWER_TEXT)
		return lowers_like_shard(((FuncExpr *) expression)->inputcollid) &&
			   append_lower(deparse, linitial(((FuncExpr *) expression)->args));
	if (!kluster_ships_in_definition(deparse->own, expression, &form) || form != KLUSTER_TEXT)
		return false;
	kluster_deparse_expression(deparse, expression);
	return true;
}

/* The operands of || for text; NIL for other expressions. */
static List *
joined_texts(const Expr *expression)
{
	List *operands = is_operation(expression, "||") ? ((const OpExpr *) expression)->args
					 : IsA(expression, FuncExpr) && ((const FuncExpr *) expression)->funcid == F_TEXTCAT
						 ? ((const FuncExpr *) expression)->args
						 : NIL;

	return operands != NIL && exprType(linitial(operands)) == TEXTOID &&
				   exprType(lsecond(operands)) == TEXTOID
			   ? operands
			   : NIL;
}

static bool
append_joined(KlusterDeparse *deparse, Expr *expression)
{
	List *operands = joined_texts(expression);

	return operands == NIL ? append_text(deparse, expression)
						   : append_pair(deparse, "CONCAT(", ", ", operands, append_joined);
}

static bool
is_integer(const Expr *expression)
{
	Oid type = exprType((const Node *) expression);

	return type == INT2OID || type == INT4OID || type == INT8OID;
}

static bool
is_absolute_value(const Expr *expression)
{
	Oid function = IsA(expression, FuncExpr) ? ((const FuncExpr *) expression)->funcid : InvalidOid;

	return function == F_ABS_INT2 || function == F_ABS_INT4 || function == F_ABS_INT8 ||
		   function == F_ABS_FLOAT8;
}

/* Here a shard also computes with smallint and int, although it does not refuse results that are too large for these types. */
static bool
append_number(KlusterDeparse *deparse, Expr *expression)
{
	static const char *const signs[] = {"+", "-", "*"};
	KlusterForm form;

	for (size_t i = 0; i < lengthof(signs); i++)
		if (is_operation(expression, signs[i]) && is_integer(expression))
			return append_pair(deparse, "(", psprintf(" %s ", signs[i]), ((OpExpr *) expression)->args,
							   append_number);
	if (is_absolute_value(expression))
	{
		appendStringInfoString(&deparse->out->sql, "ABS(");
		if (!append_number(deparse, linitial(((FuncExpr *) expression)->args)))
			return false;
		appendStringInfoChar(&deparse->out->sql, ')');
		return true;
	}
	if (!kluster_ships_in_definition(deparse->own, expression, &form) ||
		(form != KLUSTER_INTEGER && form != KLUSTER_FLOAT))
		return false;
	kluster_deparse_expression(deparse, expression);
	return true;
}

static bool
is_only_column(const Expr *expression)
{
	while (IsA(expression, RelabelType))
		expression = ((const RelabelType *) expression)->arg;
	return IsA(expression, Var);
}

static bool
has_exact_equality(const KlusterDeparse *deparse, Expr *expression)
{
	Oid collation = exprCollation((Node *) expression);
	KlusterType type = {0};

	return !IsA(expression, Const) && kluster_ships_in_definition(deparse->own, expression, &type.form) &&
		   type.form != KLUSTER_FLOAT && kluster_has_equality(&type) &&
		   (!OidIsValid(collation) || get_collation_isdeterministic(collation));
}

static bool
append_key(KlusterDeparse *deparse, Expr *expression)
{
	/* MySQL has no index on such an expression. */
	if (is_only_column(expression))
	{
		appendStringInfoString(&deparse->out->sql, "COALESCE(");
		if (!append_text(deparse, expression))
			return false;
		appendStringInfoChar(&deparse->out->sql, ')');
		return true;
	}
	if (exprType((Node *) expression) == TEXTOID)
		return append_joined(deparse, expression);
	if (!IsA(expression, Const) && (is_integer(expression) || is_absolute_value(expression)) &&
		!kluster_is_parameter(deparse->own, expression))
		return append_number(deparse, expression);
	if (!has_exact_equality(deparse, expression) || kluster_is_parameter(deparse->own, expression))
		return false;
	kluster_deparse_expression(deparse, expression);
	return true;
}

char *
kluster_deparse_key(Oid relid, Expr *expression)
{
	KlusterText text;
	KlusterDeparse deparse = {.own = bms_make_singleton(1), .out = &text, .table = relid};
	KlusterType type = {.type = TEXTOID, .form = KLUSTER_TEXT};

	kluster_text_init(&text);
	if (!append_key(&deparse, expression) || text.expressions != NIL)
		return NULL;
	/* Several texts together can be too long for an index. */
	return kluster_for_definition(joined_texts(expression) != NIL ? kluster_text_key(&type, text.sql.data)
																  : text.sql.data);
}
