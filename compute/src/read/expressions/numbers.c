/*
 * numbers.c: arithmetic, rounding and casts of integers and decimals.
 *
 * MySQL computes all integers with 64 bits, and gives NULL for a division by zero. Its decimals have the scales of PostgreSQL's
 * in sums and products, but not in quotients.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "nodes/nodeFuncs.h"
#include "utils/fmgroids.h"

#include "read/expressions/special_terms.h"
#include "read/expressions/term.h"
#include "read/shippable.h"
#include "remote/connections/computed_error.h"

/* Smaller results are certain to be a bigint, although bounds are rounded. */
#define SAFE_BIGINT 9e18

#define LEAST_BIGINT "-9223372036854775808"

/* MySQL computes decimals in nine words of nine digits. It silently drops digits if a product needs more. */
#define WORD_DIGITS 9
#define MOST_WORDS 9

/* The digits before the point. */
static int
digits_of(const KlusterTerm *term)
{
	return term->most < 1 ? 1 : (int) log10(term->most * 1.000001) + 1;
}

static int
words_of(const KlusterTerm *term)
{
	return (digits_of(term) + WORD_DIGITS - 1) / WORD_DIGITS + (term->scale + WORD_DIGITS - 1) / WORD_DIGITS;
}

bool
kluster_fits_decimal(const KlusterTerm *term, int further)
{
	return isfinite(term->most) && term->scale <= KLUSTER_DECIMAL_SCALE &&
		   digits_of(term) + further + term->scale <= KLUSTER_DECIMAL_PRECISION;
}

static bool
is_finite_decimal(const KlusterTerm *term)
{
	return term->form == KLUSTER_DECIMAL && !term->may_be_infinite && kluster_fits_decimal(term, 0);
}

/* Gives the term the bigint `pattern`, which fails where PostgreSQL's type has no room. */
static bool
as_integer(Oid type, const char *pattern, double most, KlusterTerm *term)
{
	double limit = kluster_most_of(type);

	term->form = KLUSTER_INTEGER;
	term->most = Min(most, limit);
	term->pattern = pattern;
	if (most < (type == INT8OID ? SAFE_BIGINT : limit))
		return true;
	term->may_fail = true;
	if (type != INT8OID)
		term->pattern =
			kluster_within_range(type == INT2OID ? KLUSTER_SMALLINT_RANGE : KLUSTER_INTEGER_RANGE, pattern);
	return true;
}

/* In both, DIV truncates towards zero, and % has the sign of the dividend. MySQL fails for the least bigint DIV 1. */
static bool
divide(const OpExpr *operation, char sign, const KlusterTerm *left, const KlusterTerm *right,
	   KlusterTerm *term)
{
	const char *pattern = sign == '/' ? "($1 DIV $2)" : "($1 % $2)";
	double most = sign == '/' ? left->most : Min(left->most, right->most - 1);
	int64 divisor;

	if (kluster_is_integer_constant(lsecond(operation->args), &divisor) && divisor != 0)
	{
		if (sign == '/' && divisor != 1)
			return as_integer(operation->opresulttype, pattern, most / right->most, term);
		/* The result is never farther from zero than the dividend, and has its sign. */
		term->form = KLUSTER_INTEGER;
		term->most = most;
		term->pattern = sign == '/' ? "$1" : pattern;
		return true;
	}
	term->may_fail = true;
	return as_integer(operation->opresulttype,
					  psprintf("(CASE $2 WHEN 0 THEN %s%s ELSE %s END)",
							   kluster_failing(KLUSTER_DIVISION_BY_ZERO, "($1 * $2)"),
							   sign == '/' && most >= SAFE_BIGINT ? " WHEN 1 THEN $1" : "", pattern),
					  Max(most, 0), term);
}

static bool
integer_arithmetic(const KlusterScope *scope, const OpExpr *operation, char sign, const KlusterTerm *left,
				   const KlusterTerm *right, KlusterTerm *term)
{
	Oid type = operation->opresulttype;
	double product = left->most * right->most;

	switch (sign)
	{
		case '+':
			/* A number at the beginning of a sum could be taken for that of a computed error. */
			return as_integer(type,
							  kluster_is_value(scope->own, linitial(operation->args)) ? "($2 + $1)"
																					  : "($1 + $2)",
							  left->most + right->most, term);
		case '-':
			return as_integer(type, "($1 - $2)", left->most + right->most, term);
		case '*':
			/* MySQL fails for a product of integers that is the least bigint. */
			return as_integer(type,
							  product < SAFE_BIGINT ? "($1 * $2)"
													: "IF(CAST($1 AS DECIMAL(19)) * $2 = " LEAST_BIGINT
													  ", " LEAST_BIGINT ", $1 * $2)",
							  product, term);
		default:
			return divide(operation, sign, left, right, term);
	}
}

/* Without digits after the point, the first operand may be an integer for MySQL, which overflows. */
static const char *
first_as_decimal(const KlusterTerm *operand, int scale)
{
	return scale > 0 ? "$1" : psprintf("CAST($1 AS DECIMAL(%d))", digits_of(operand));
}

static bool
decimal_arithmetic(char sign, const KlusterTerm *left, const KlusterTerm *right, KlusterTerm *term)
{
	bool is_product = sign == '*';

	if (!is_finite_decimal(left) || !is_finite_decimal(right) || sign == '/' || sign == '%' ||
		(is_product && words_of(left) + words_of(right) > MOST_WORDS))
		return false;
	term->form = KLUSTER_DECIMAL;
	term->most = is_product ? left->most * right->most : left->most + right->most;
	term->scale = is_product ? left->scale + right->scale : Max(left->scale, right->scale);
	term->has_scales = left->has_scales || right->has_scales;
	term->scale_pattern = is_product ? "(#1 + #2)" : "GREATEST(#1, #2)";
	term->pattern = psprintf("(%s %c $2)", first_as_decimal(left, term->scale), sign);
	term->decimal_operations++;
	return kluster_fits_decimal(term, 0);
}

/* For one operand that can be infinite, such as a year. It stays so in a sum, and with a factor that is not 0. */
static bool
infinite_arithmetic(char sign, const KlusterTerm *left, const KlusterTerm *right, KlusterTerm *term)
{
	int n = left->may_be_infinite ? 1 : 2;
	KlusterTerm sides[] = {*left, *right};
	const KlusterTerm *other = &sides[2 - n];
	const char *factor = psprintf(sign == '*'			  ? "SIGN($%d)"
								  : sign == '-' && n == 2 ? "IF($%d IS NULL, NULL, -1)"
														  : "IF($%d IS NULL, NULL, 1)",
								  3 - n);

	sides[n - 1].may_be_infinite = false;
	if (left->nan_digits > 0 || right->nan_digits > 0 ||
		(sign == '*' && (!IsA(list_nth(term->operands, 2 - n), Const) || other->most == 0)) ||
		!decimal_arithmetic(sign, &sides[0], &sides[1], term))
		return false;
	term->may_be_infinite = true;
	term->pattern =
		psprintf("IF(ABS($%d) = " KLUSTER_INFINITE_NUMBER ", $%d * %s, %s)", n, n, factor, term->pattern);
	/* A longer fraction could look like the infinite number. */
	return !term->has_scales && term->most <= KLUSTER_FINITE_NUMBERS &&
		   term->scale < (int) strlen(KLUSTER_INFINITE_NUMBER);
}

static bool
change_sign(Oid type, bool is_absolute, const KlusterTerm *operand, KlusterTerm *term)
{
	const char *start = is_absolute ? "ABS(" : "(0 - ";

	if (operand->form == KLUSTER_INTEGER)
		return as_integer(type, psprintf("%s$1)", start), operand->most, term);
	if (!is_finite_decimal(operand))
		return false;
	kluster_take_values(term, operand);
	term->pattern = psprintf("%s%s)", start, first_as_decimal(operand, operand->scale));
	term->scale_pattern = "#1";
	term->decimal_operations++;
	return true;
}

static bool
arithmetic_in_definition(const OpExpr *operation, char sign, KlusterTerm *term)
{
	int64 divisor;

	term->form = KLUSTER_INTEGER;
	if (sign != '/' && sign != '%')
		return operation->opresulttype == INT8OID;
	return kluster_is_integer_constant(lsecond(operation->args), &divisor) && divisor != 0 && divisor != -1;
}

bool
kluster_arithmetic_term(const KlusterScope *scope, const OpExpr *operation, char sign,
						const KlusterTerm *left, const KlusterTerm *right, KlusterTerm *term)
{
	if (right == NULL)
		return !scope->is_definition && sign == '-' &&
			   change_sign(operation->opresulttype, false, left, term) &&
			   kluster_pass_on_nan(term, left, NULL);
	if (left->may_be_infinite || right->may_be_infinite)
		return !scope->is_definition && infinite_arithmetic(sign, left, right, term);
	if (left->form != KLUSTER_INTEGER || right->form != KLUSTER_INTEGER)
		return !scope->is_definition && decimal_arithmetic(sign, left, right, term) &&
			   kluster_pass_on_nan(term, left, right);
	return scope->is_definition ? arithmetic_in_definition(operation, sign, term)
								: integer_arithmetic(scope, operation, sign, left, right, term);
}

/* Both round halves of decimals away from zero. */
static bool
cast_to_integer(Oid type, const KlusterTerm *operand, KlusterTerm *term)
{
	const char *pattern = "CAST(ROUND($1) AS SIGNED)";
	double most = ceil(operand->most);

	if (operand->form == KLUSTER_INTEGER)
		return as_integer(type, "$1", most, term);
	if (operand->form == KLUSTER_FLOAT ? operand->scale != 0 : !kluster_fits_decimal(operand, 1))
		return false;
	if (most >= SAFE_BIGINT)
		pattern = type == INT8OID
					  ? psprintf("IF(ROUND($1) BETWEEN " LEAST_BIGINT " AND 9223372036854775807, %s, %s)",
								 pattern, kluster_failing(KLUSTER_BIGINT_OVERFLOW, "($1 = 0)"))
					  : "CAST(LEAST(GREATEST(ROUND($1), -9999999999), 9999999999) AS SIGNED)";
	if (operand->nan_digits > 0)
	{
		term->may_fail = true;
		pattern = psprintf("IF(~1, %s, %s)",
						   kluster_failing(type == INT2OID	 ? KLUSTER_NAN_SMALLINT
										   : type == INT4OID ? KLUSTER_NAN_INTEGER
															 : KLUSTER_NAN_BIGINT,
										   "($1 = 0)"),
						   pattern);
	}
	if (!operand->may_be_infinite)
		return as_integer(type, pattern, most, term);
	/* For an infinite float, PostgreSQL has the error of a value that is out of range. */
	if (operand->form == KLUSTER_FLOAT)
		return type != INT8OID && as_integer(type, pattern, HUGE_VAL, term);
	term->may_fail = true;
	return type == INT4OID &&
		   as_integer(type,
					  psprintf("IF(ABS($1) = " KLUSTER_INFINITE_NUMBER ", %s, %s)",
							   kluster_failing(KLUSTER_INFINITE_INTEGER, "($1 = 0)"), pattern),
					  most, term);
}

/* Makes the term a decimal with exactly this scale. `rounded`: its value. */
static bool
with_scale(const char *rounded, int64 scale, const KlusterTerm *operand, KlusterTerm *term)
{
	if (!is_finite_decimal(operand) || scale < 0 || scale > KLUSTER_DECIMAL_SCALE)
		return false;
	term->form = KLUSTER_DECIMAL;
	term->most = operand->most + 1;
	term->scale = (int) scale;
	term->decimal_operations++;
	term->pattern =
		psprintf("CAST(%s AS DECIMAL(%d,%d))", rounded, digits_of(term) + term->scale, term->scale);
	return kluster_fits_decimal(term, 0);
}

static bool
round_by(const char *function, const FuncExpr *call, const KlusterTerm *operand, KlusterTerm *term)
{
	int64 scale = 0;

	return (list_length(call->args) == 1 || kluster_is_integer_constant(lsecond(call->args), &scale)) &&
		   with_scale(psprintf("%s($1, " INT64_FORMAT ")", function, scale), scale, operand, term);
}

/* The cast to numeric(p,s). */
static bool
cast_to_field(const FuncExpr *call, const KlusterTerm *operand, KlusterTerm *term)
{
	KlusterType field;
	int digits;
	const char *is_too_large;

	if (!kluster_type_of(NUMERICOID, exprTypmod((const Node *) call), &field) ||
		field.form != KLUSTER_DECIMAL ||
		!with_scale(psprintf("ROUND($1, %d)", kluster_scale_of(field.typmod)), kluster_scale_of(field.typmod),
					operand, term))
		return false;
	digits = kluster_precision_of(field.typmod) - term->scale;
	if (digits_of(term) <= digits)
		return true;
	is_too_large = psprintf("(ABS(%s) >= 1%.*s)", term->pattern, digits,
							"00000000000000000000000000000000000000000000000000000000000000000");
	term->pattern = psprintf("(%s + IF(%s, %s, 0))", term->pattern, is_too_large,
							 kluster_failing(KLUSTER_FIELD_OVERFLOW, "($1 = 0)"));
	term->most = Min(term->most, pow(10, digits));
	term->may_fail = true;
	return true;
}

static bool
function_of_number(const FuncExpr *call, const KlusterTerm *operand, KlusterTerm *term)
{
	switch (call->funcid)
	{
		case F_INT4_BOOL:
			return as_integer(INT4OID, "($1 <> 0)", 1, term);
		case F_INT2_INT4:
		case F_INT2_INT8:
		case F_INT4_INT8:
		case F_INT2_NUMERIC:
		case F_INT4_NUMERIC:
		case F_INT8_NUMERIC:
		case F_INT2_FLOAT8:
		case F_INT4_FLOAT8:
		case F_INT8_FLOAT8:
			return cast_to_integer(call->funcresulttype, operand, term);
		case F_ABS_INT2:
		case F_ABS_INT4:
		case F_ABS_INT8:
		case F_ABS_NUMERIC:
			return change_sign(call->funcresulttype, true, operand, term);
		case F_ROUND_NUMERIC:
		case F_ROUND_NUMERIC_INT4:
			return round_by("ROUND", call, operand, term);
		case F_TRUNC_NUMERIC:
		case F_TRUNC_NUMERIC_INT4:
			return round_by("TRUNCATE", call, operand, term);
		case F_FLOOR_NUMERIC:
			return with_scale("FLOOR($1)", 0, operand, term);
		case F_CEIL_NUMERIC:
		case F_CEILING_NUMERIC:
			return with_scale("CEILING($1)", 0, operand, term);
		case F_NUMERIC_NUMERIC_INT4:
			return cast_to_field(call, operand, term);
		default:
			return false;
	}
}

bool
kluster_number_function_term(const KlusterScope *scope, const FuncExpr *call, KlusterTerm *term)
{
	KlusterTerm operand;

	return kluster_add_operand(scope, term, linitial(call->args), &operand) &&
		   function_of_number(call, &operand, term) &&
		   (term->form != KLUSTER_DECIMAL || kluster_pass_on_nan(term, &operand, NULL));
}
