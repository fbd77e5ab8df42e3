/*
 * special_terms.c: arithmetic and comparisons with sentinels.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "utils/lsyscache.h"

#include "read/expressions/special_terms.h"
#include "read/shippable.h"
#include "types/special_value.h"

/* A shard would need days to sum 10^12 rows. */
#define SUMMED_DIGITS 12

static bool
is_below_nan(const KlusterTerm *term, int digits)
{
	return term->most <= pow(10, digits - 1);
}

static bool
has_room(const KlusterTerm *term, int digits)
{
	return digits + term->scale <= KLUSTER_DECIMAL_PRECISION;
}

/* The digits of the least sentinel above all values. */
static int
least_digits(const KlusterTerm *term)
{
	int digits = 1;

	while (digits <= KLUSTER_DECIMAL_PRECISION && !is_below_nan(term, digits))
		digits++;
	return digits;
}

bool
kluster_make_room_for_nan(KlusterTerm *term)
{
	if (term->nan_digits == 0)
		return true;
	term->nan_digits = Max(term->nan_digits, least_digits(term));
	return has_room(term, term->nan_digits);
}

/* Does one NaN outweigh all other rows, and has MySQL room for the sum of only NaNs? */
static bool
shows_in_sums(const KlusterTerm *term, int digits)
{
	return is_below_nan(term, digits - 1 - SUMMED_DIGITS) && has_room(term, digits + SUMMED_DIGITS);
}

/* The test and the guard repeat an operand, unless it is such an operation itself. */
static int
repeated_size(const KlusterTerm *operand)
{
	return operand == NULL || operand->unguarded != NULL ? 0 : 2 * operand->size;
}

bool
kluster_pass_on_nan(KlusterTerm *term, const KlusterTerm *left, const KlusterTerm *right)
{
	bool is_right = right != NULL && right->nan_digits > 0;
	char *unguarded;
	int generous;

	if (left->nan_digits == 0 && !is_right)
		return true;
	generous = Max(KLUSTER_NAN_DIGITS, least_digits(term) + 1 + SUMMED_DIGITS);
	term->nan_digits = shows_in_sums(term, generous) ? generous : KLUSTER_NAN_DIGITS;
	if (!kluster_make_room_for_nan(term))
		return false;
	unguarded = pstrdup(term->pattern);
	for (char *at = strchr(unguarded, '$'); at != NULL; at = strchr(at + 1, '$'))
		if (at[1] == '1' ? left->unguarded != NULL : right != NULL && right->unguarded != NULL)
			*at = '@';
	term->unguarded = unguarded;
	term->size += repeated_size(left) + repeated_size(right);
	term->nan_test = !is_right ? "~1" : left->nan_digits == 0 ? "~2" : "~1 OR ~2";
	term->pattern =
		psprintf("IF(%s, IF($1 IS NULL%s, NULL, %s), %s)", term->nan_test,
				 right == NULL ? "" : " OR $2 IS NULL", kluster_nan_text(term->nan_digits), unguarded);
	return true;
}

bool
kluster_sum_with_nan(KlusterTerm *term, const KlusterTerm *argument)
{
	if (argument->nan_digits == 0)
		return true;
	if (shows_in_sums(argument, argument->nan_digits))
	{
		term->nan_digits = argument->nan_digits - 1;
		term->most = Min(term->most, pow(10, term->nan_digits - 1));
		term->pattern = psprintf("LEAST(%s, %s)", term->pattern, kluster_nan_text(term->nan_digits));
		return true;
	}
	if (!kluster_make_room_for_nan(term))
		return false;
	term->pattern = psprintf("IF(MAX((~1) AND $1 IS NOT NULL), %s, %s)", kluster_nan_text(term->nan_digits),
							 term->pattern);
	return true;
}

/* A value is written for any sentinel (kluster_append_comparand()). The lower one is usually that of a column with an index. */
static int
common_digits(const KlusterTerm *left, const KlusterTerm *right)
{
	int digits = Min(left->nan_digits, right->nan_digits);

	if (digits == 0 || !is_below_nan(left, digits) || !is_below_nan(right, digits))
		digits = Max(left->nan_digits, right->nan_digits);
	if (digits == 0 || left->is_value || right->is_value)
		return digits;
	return Max(digits, Max(least_digits(left), least_digits(right)));
}

static bool
reaches_float_sentinels(const KlusterTerm *term)
{
	return term->form == KLUSTER_FLOAT && term->most >= KLUSTER_INFINITE_FLOAT;
}

/* For a value among the sentinels of floats, an index gets bounds instead (read/indexes/bound.h). */
bool
kluster_compares_special(const KlusterTerm *left, const KlusterTerm *right, bool is_order)
{
	int digits = common_digits(left, right);

	if (is_order && reaches_float_sentinels(left) && reaches_float_sentinels(right))
		return !left->is_value && !right->is_value;
	return (left->nan_digits == 0 || has_room(left, digits)) &&
		   (right->nan_digits == 0 || has_room(right, digits));
}

static bool
has_type(const Expr *expression, Oid type)
{
	Oid own = exprType((const Node *) expression);

	return own == type || (own >= FirstGenbkiObjectId && getBaseType(own) == type);
}

static KlusterTerm
term_of(const KlusterScope *scope, Expr *expression)
{
	KlusterTerm term = {0};

	if (IsA(expression, Aggref))
		(void) kluster_aggregate_term(scope, (Aggref *) expression, &term);
	else
		(void) kluster_term(scope, expression, &term);
	return term;
}

int
kluster_nan_digits_of(const KlusterScope *scope, Expr *expression)
{
	return IsA(expression, Aggref) || has_type(expression, NUMERICOID) ? term_of(scope, expression).nan_digits
																	   : 0;
}

void
kluster_expect_sentinels(KlusterCodec *codec, Expr *target)
{
	KlusterScope all = {.own = pull_varnos(NULL, (Node *) target)};
	KlusterTerm term = term_of(&all, target);

	codec->nan_digits = term.nan_digits;
	codec->infinity = term.may_be_infinite ? KLUSTER_INFINITE_NUMBER : NULL;
}

void
kluster_deparse_with_nan(KlusterDeparse *deparse, Expr *expression, int digits)
{
	KlusterScope scope = {.own = deparse->own, .root = deparse->root};
	int own;

	if (digits > 0 && (IsA(expression, Const) || kluster_is_parameter(deparse->own, expression)))
	{
		deparse->out->longest = digits;
		kluster_deparse_expression(deparse, expression);
		deparse->out->longest = 0;
		return;
	}
	own = digits == 0 ? 0 : kluster_nan_digits_of(&scope, expression);
	if (own == 0 || own == digits)
		kluster_deparse_expression(deparse, expression);
	else
		kluster_deparse_term(deparse,
							 own > digits ? psprintf("LEAST($1, %s)", kluster_nan_text(digits))
										  : psprintf("IF($1 = %s, %s, $1)", kluster_nan_text(own),
													 kluster_nan_text(digits)),
							 list_make1(expression));
}

bool
kluster_deparse_special(KlusterDeparse *deparse, Expr *left, const char *symbol, Expr *right)
{
	KlusterScope scope = {.own = deparse->own, .root = deparse->root};
	bool is_order = strcmp(symbol, "=") != 0 && strcmp(symbol, "<>") != 0 && strcmp(symbol, "<=>") != 0;
	KlusterTerm one;
	KlusterTerm other;
	int digits;

	if (OidIsValid(deparse->table) ||
		!(has_type(left, NUMERICOID) || has_type(left, FLOAT8OID) || has_type(right, FLOAT8OID)) ||
		!kluster_term(&scope, left, &one) || !kluster_term(&scope, right, &other))
		return false;
	if (is_order && reaches_float_sentinels(&one) && reaches_float_sentinels(&other))
	{
		kluster_deparse_term(deparse,
							 psprintf("IF(ABS($1) < " CppAsString2(
										  KLUSTER_INFINITE_FLOAT) ", $1 %s $2, %s %s %s)",
									  symbol, kluster_float_rank("$1"), symbol, kluster_float_rank("$2")),
							 list_make2(left, right));
		return true;
	}
	digits = common_digits(&one, &other);
	if (digits == 0)
		return false;
	appendStringInfoChar(&deparse->out->sql, '(');
	kluster_deparse_with_nan(deparse, left, digits);
	appendStringInfo(&deparse->out->sql, " %s ", symbol);
	kluster_deparse_with_nan(deparse, right, digits);
	appendStringInfoChar(&deparse->out->sql, ')');
	return true;
}

bool
kluster_has_float_sentinels(Relids own, Expr *expression)
{
	KlusterScope scope = {.own = own};
	KlusterTerm term;

	return has_type(expression, FLOAT8OID) && kluster_term(&scope, expression, &term) &&
		   reaches_float_sentinels(&term);
}
