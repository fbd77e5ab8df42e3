/*
 * moments.c: arithmetic, casts and fields of dates and timestamps.
 *
 * A sum can leave MySQL's years 1 to 9999, so its result is counted: the shard computes PostgreSQL's own number. Whatever depends on
 * the time zone is sent only if this is UTC, in which shards store timestamps.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "parser/scansup.h"
#include "pgtime.h"
#include "utils/builtins.h"
#include "utils/date.h"
#include "utils/datetime.h"
#include "utils/fmgroids.h"
#include "utils/plancache.h"
#include "utils/timestamp.h"

#include "read/expressions/term.h"
#include "read/shippable.h"
#include "remote/connections/computed_error.h"
#include "types/value.h"

/* The days that shards store, since 2000. */
#define FIRST_DAY (-730119)
#define LAST_DAY 2921939

/* PostgreSQL's dates and timestamps reach at least so many days beyond them. */
#define SAFE_DAYS 1700000

#define DAYS "(TO_DAYS($%d) - 730485)"
#define MICROSECONDS "TIMESTAMPDIFF(MICROSECOND, TIMESTAMP'2000-01-01 00:00:00', $%d)"

/* As PostgreSQL counts them. */
#define INFINITE_DAYS "2147483647"
#define MINUS_INFINITE_DAYS "-2147483648"
#define INFINITE_MICROSECONDS "9223372036854775807"
#define MINUS_INFINITE_MICROSECONDS "-9223372036854775808"

static bool plans_count_on_utc = false;

uint64 kluster_terms_in_utc = 0;

static bool
is_utc(void)
{
	long offset;

	return pg_get_timezone_offset(session_timezone, &offset) && offset == 0;
}

static bool
count_on_utc(void)
{
	if (!is_utc())
		return false;
	plans_count_on_utc = true;
	kluster_terms_in_utc++;
	return true;
}

void
kluster_require_utc(void)
{
	if (!is_utc())
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot read this query in another time zone than UTC, in which it began"),
						errdetail("A shard computes its dates for UTC."),
						errhint("Set the time zone before the query, or before its cursor is opened.")));
}

void
kluster_note_time_zone(void)
{
	if (!plans_count_on_utc || is_utc())
		return;
	plans_count_on_utc = false;
	ResetPlanCache();
}

bool
kluster_is_moment(KlusterForm form)
{
	return form == KLUSTER_DATE || form == KLUSTER_TIMESTAMP || form == KLUSTER_TIMESTAMPTZ;
}

void
kluster_describe_moment(const Const *constant, KlusterTerm *term)
{
	bool is_date = term->form == KLUSTER_DATE;
	Datum value = constant->constvalue;
	double day = is_date ? DatumGetDateADT(value) : (double) DatumGetTimestamp(value) / USECS_PER_DAY;

	term->may_be_infinite =
		is_date ? DATE_NOT_FINITE(DatumGetDateADT(value)) : TIMESTAMP_NOT_FINITE(DatumGetTimestamp(value));
	term->most = term->may_be_infinite ? 0 : Max(0, Max(FIRST_DAY - day, day - LAST_DAY));
	term->is_only_compared = !kluster_is_stored_moment(term->form, value);
}

/* Does the shard have the value itself, as a date or datetime? */
static bool
is_stored(const KlusterTerm *term)
{
	return kluster_is_moment(term->form) && !term->is_counted && !term->is_only_compared;
}

/* For the operand $n, which is stored, or a counted date. */
static const char *
unless_infinite(const KlusterTerm *operand, int n, const char *finite, const char *infinity,
				const char *minus_infinity)
{
	if (!operand->may_be_infinite)
		return finite;
	if (operand->is_counted)
		return psprintf("(CASE $%d WHEN " INFINITE_DAYS " THEN %s WHEN " MINUS_INFINITE_DAYS
						" THEN %s ELSE %s END)",
						n, infinity, minus_infinity, finite);
	if (strcmp(infinity, minus_infinity) == 0)
		return psprintf("IF(~%d, %s, %s)", n, infinity, finite);
	return psprintf("IF(~%d, IF(YEAR($%d) > 0, %s, %s), %s)", n, n, infinity, minus_infinity, finite);
}

/* The same bits as an integer, which is written as it is. */
static Expr *
as_number(Expr *value, KlusterForm form)
{
	Oid type = form == KLUSTER_DATE ? INT4OID : INT8OID;
	Const *constant;

	if (!IsA(value, Const))
		return (Expr *) makeRelabelType(value, type, -1, InvalidOid, COERCE_EXPLICIT_CAST);
	constant = (Const *) copyObject(value);
	constant->consttype = type;
	constant->consttypmod = -1;
	return (Expr *) constant;
}

/* The pattern for the operand $n as a number of its own unit, plus `shift`; NULL if it has none. */
static const char *
counted(const KlusterScope *scope, KlusterTerm *term, int n, const KlusterTerm *operand, const char *shift)
{
	ListCell *cell = list_nth_cell(term->operands, n - 1);
	bool is_number = operand->is_counted;

	if (IsA(lfirst(cell), Const) || kluster_is_parameter(scope->own, lfirst(cell)))
	{
		lfirst(cell) = as_number(lfirst(cell), operand->form);
		is_number = true;
	}
	if (is_number && shift[0] == '\0')
		return psprintf("$%d", n);
	if (is_number)
		return operand->may_be_infinite ? NULL : psprintf("($%d%s)", n, shift);
	if (!is_stored(operand))
		return NULL;
	if (operand->form == KLUSTER_DATE)
		return unless_infinite(operand, n, psprintf(DAYS, n), INFINITE_DAYS, MINUS_INFINITE_DAYS);
	return unless_infinite(operand, n, psprintf("(" MICROSECONDS "%s)", n, shift), INFINITE_MICROSECONDS,
						   MINUS_INFINITE_MICROSECONDS);
}

/* The pattern for an integer, or for the days of a date if it is finite. */
static const char *
days_of(const KlusterScope *scope, KlusterTerm *term, int n, const KlusterTerm *operand)
{
	KlusterTerm finite = *operand;

	if (operand->form == KLUSTER_INTEGER)
		return psprintf("$%d", n);
	finite.may_be_infinite = false;
	return operand->form != KLUSTER_DATE || (operand->is_value && operand->may_be_infinite)
			   ? NULL
			   : counted(scope, term, n, &finite, "");
}

/* Like counted(), in microseconds. */
static const char *
microseconds(const KlusterScope *scope, KlusterTerm *term, int n, const KlusterTerm *operand,
			 const char *shift)
{
	const char *days;

	if (operand->form != KLUSTER_DATE)
		return counted(scope, term, n, operand, shift);
	days = days_of(scope, term, n, operand);
	if (days == NULL || operand->most > SAFE_DAYS)
		return NULL;
	return unless_infinite(operand, n, psprintf("(%s * 86400000000%s)", days, shift), INFINITE_MICROSECONDS,
						   MINUS_INFINITE_MICROSECONDS);
}

bool
kluster_compare_moments(const KlusterScope *scope, const char *symbol, const KlusterTerm *left,
						const KlusterTerm *right, KlusterTerm *term)
{
	bool has_one_unit = (left->form == KLUSTER_DATE) == (right->form == KLUSTER_DATE);
	const char *first;
	const char *second;

	if (left->form != right->form &&
		(scope->is_definition ||
		 ((left->form == KLUSTER_TIMESTAMPTZ || right->form == KLUSTER_TIMESTAMPTZ) && !count_on_utc())))
		return false;
	/* Different values can have the same substitute. */
	if (!left->is_counted && !right->is_counted)
		return has_one_unit ? scope->is_definition || !left->is_only_compared || !right->is_only_compared
							: !(left->form == KLUSTER_DATE ? left : right)->is_only_compared;
	first = (has_one_unit ? counted : microseconds)(scope, term, 1, left, "");
	second = (has_one_unit ? counted : microseconds)(scope, term, 2, right, "");
	if (first == NULL || second == NULL)
		return false;
	term->pattern = psprintf("(%s %s %s)", first, symbol, second);
	return true;
}

/* Months have no fixed length. */
static bool
add_interval(const KlusterScope *scope, const OpExpr *operation, char sign, KlusterTerm *term)
{
	bool is_first = exprType(linitial(operation->args)) == INTERVALOID;
	const Const *constant = list_nth(operation->args, is_first ? 0 : 1);
	const Interval *interval;
	KlusterTerm moment;

	if (!IsA(constant, Const) || constant->constisnull ||
		!kluster_add_operand(scope, term, list_nth(operation->args, is_first ? 1 : 0), &moment) ||
		!kluster_is_moment(moment.form))
		return false;
	interval = DatumGetIntervalP(constant->constvalue);
	term->most = moment.most + fabs((double) interval->day) + fabs((double) interval->time / USECS_PER_DAY);
	if (interval->month != 0 || term->most > SAFE_DAYS ||
		(moment.form == KLUSTER_TIMESTAMPTZ && interval->day != 0 && !count_on_utc()))
		return false;
	term->form = moment.form == KLUSTER_DATE ? KLUSTER_TIMESTAMP : moment.form;
	term->is_counted = true;
	term->may_be_infinite = moment.may_be_infinite;
	term->pattern =
		microseconds(scope, term, 1, &moment,
					 psprintf(" %c " INT64_FORMAT, sign, interval->day * USECS_PER_DAY + interval->time));
	return term->pattern != NULL;
}

/* For the sum of the date $n and an integer, which may be NULL. */
static void
keep_infinite(const KlusterTerm *date, int n, KlusterTerm *term)
{
	term->may_be_infinite = date->may_be_infinite;
	term->pattern = unless_infinite(date, n, term->pattern, psprintf("($%d * 0 + " INFINITE_DAYS ")", 3 - n),
									psprintf("($%d * 0 + " MINUS_INFINITE_DAYS ")", 3 - n));
}

bool
kluster_moment_arithmetic_term(const KlusterScope *scope, const OpExpr *operation, char sign,
							   KlusterTerm *term)
{
	KlusterTerm left;
	KlusterTerm right;
	const char *first;
	const char *second;

	if (exprType(linitial(operation->args)) == INTERVALOID ||
		exprType(lsecond(operation->args)) == INTERVALOID)
		return add_interval(scope, operation, sign, term);
	if (!kluster_add_operand(scope, term, linitial(operation->args), &left) ||
		!kluster_add_operand(scope, term, lsecond(operation->args), &right) ||
		(first = days_of(scope, term, 1, &left)) == NULL ||
		(second = days_of(scope, term, 2, &right)) == NULL)
		return false;
	term->pattern = psprintf("(%s %c %s)", first, sign, second);
	term->most = left.most + right.most;
	if (left.form == right.form)
	{
		const char *failing = kluster_failing(KLUSTER_INFINITE_DAYS, psprintf("(%s = %s)", first, second));

		term->pattern = unless_infinite(&left, 1, unless_infinite(&right, 2, term->pattern, failing, failing),
										failing, failing);
		term->may_fail = term->may_fail || left.may_be_infinite || right.may_be_infinite;
		term->form = KLUSTER_INTEGER;
		term->most = Min(term->most + LAST_DAY - FIRST_DAY, PG_INT32_MAX);
		return true;
	}
	term->form = KLUSTER_DATE;
	term->is_counted = true;
	if (term->most > SAFE_DAYS)
	{
		term->pattern = kluster_within_range(KLUSTER_DATE_RANGE, term->pattern);
		term->may_fail = true;
	}
	keep_infinite(left.form == KLUSTER_DATE ? &left : &right, left.form == KLUSTER_DATE ? 1 : 2, term);
	return true;
}

typedef enum Has
{
	HAS_DATE = 1, /* dates have the field too */
	GROWS = 2	  /* for infinite values it is infinite, and not NULL */
} Has;

typedef struct Field
{
	int unit;
	int has;
	int scale;
	const char *value;	   /* NULL: not sent */
	const char *truncated; /* the same for date_trunc() */
} Field;

#define SECOND_AS(factor) "((EXTRACT(SECOND FROM $1) * 1000000 + EXTRACT(MICROSECOND FROM $1))" factor ")"
#define WHOLE_SECONDS "$1 - INTERVAL EXTRACT(MICROSECOND FROM $1) MICROSECOND"
#define FIRST_OF_MONTH "DATE($1) - INTERVAL (DAYOFMONTH($1) - 1) DAY"

/* EXTRACT gives signed integers, unlike YEAR(). Mode 3 has the weeks of ISO 8601, and 0001-01-01 is a Monday. */
static const Field fields[] = {
	{DTK_MILLENNIUM, HAS_DATE | GROWS, 0, "((EXTRACT(YEAR FROM $1) + 999) DIV 1000)"},
	{DTK_CENTURY, HAS_DATE | GROWS, 0, "((EXTRACT(YEAR FROM $1) + 99) DIV 100)"},
	{DTK_DECADE, HAS_DATE | GROWS, 0, "(EXTRACT(YEAR FROM $1) DIV 10)"},
	{DTK_YEAR, HAS_DATE | GROWS, 0, "EXTRACT(YEAR FROM $1)", "DATE($1) - INTERVAL (DAYOFYEAR($1) - 1) DAY"},
	{DTK_ISOYEAR, HAS_DATE | GROWS, 0, "(YEARWEEK($1, 3) DIV 100)"},
	{DTK_QUARTER, HAS_DATE, 0, "EXTRACT(QUARTER FROM $1)",
	 FIRST_OF_MONTH " - INTERVAL ((EXTRACT(MONTH FROM $1) - 1) % 3) MONTH"},
	{DTK_MONTH, HAS_DATE, 0, "EXTRACT(MONTH FROM $1)", FIRST_OF_MONTH},
	{DTK_WEEK, HAS_DATE, 0, "WEEK($1, 3)", "DATE($1) - INTERVAL WEEKDAY($1) DAY"},
	{DTK_DAY, HAS_DATE, 0, "EXTRACT(DAY FROM $1)", "DATE($1)"},
	{DTK_DOY, HAS_DATE, 0, "DAYOFYEAR($1)"},
	{DTK_DOW, HAS_DATE, 0, "(DAYOFWEEK($1) - 1)"},
	{DTK_ISODOW, HAS_DATE, 0, "(WEEKDAY($1) + 1)"},
	{DTK_HOUR, 0, 0, "EXTRACT(HOUR FROM $1)",
	 WHOLE_SECONDS " - INTERVAL (EXTRACT(MINUTE FROM $1) * 60 + EXTRACT(SECOND FROM $1)) SECOND"},
	{DTK_MINUTE, 0, 0, "EXTRACT(MINUTE FROM $1)", WHOLE_SECONDS " - INTERVAL EXTRACT(SECOND FROM $1) SECOND"},
	{DTK_SECOND, 0, 6, SECOND_AS(" * 0.000001"), WHOLE_SECONDS},
	{DTK_MILLISEC, 0, 3, SECOND_AS(" * 0.001")},
	{DTK_MICROSEC, 0, 0, SECOND_AS("")},
};

static const Field epoch_of_date = {DTK_EPOCH, HAS_DATE | GROWS, 0, "((TO_DAYS($1) - 719528) * 86400)"};
static const Field epoch_of_timestamp = {
	DTK_EPOCH, GROWS, 6, "(TIMESTAMPDIFF(MICROSECOND, TIMESTAMP'1970-01-01 00:00:00', $1) * 0.000001)"};

static const char *
constant_text(const Expr *expression)
{
	const Const *constant = (const Const *) expression;

	return IsA(expression, Const) && !constant->constisnull ? TextDatumGetCString(constant->constvalue) : "";
}

/* The field that the first argument names; NULL if it is not sent. */
static const Field *
field_of(const FuncExpr *call, KlusterForm form, bool is_truncated)
{
	const char *name = constant_text(linitial(call->args));
	char *lower = downcase_truncate_identifier(name, (int) strlen(name), false);
	int unit;
	int kind = DecodeUnits(0, lower, &unit);

	if (kind == UNKNOWN_FIELD && !is_truncated)
		kind = DecodeSpecial(0, lower, &unit);
	if (kind == RESERV && unit == DTK_EPOCH)
		return form == KLUSTER_DATE ? &epoch_of_date : &epoch_of_timestamp;
	for (size_t i = 0; kind == UNITS && i < lengthof(fields); i++)
		if (fields[i].unit == unit)
			return form != KLUSTER_DATE || (fields[i].has & HAS_DATE) != 0 ? &fields[i] : NULL;
	return NULL;
}

static bool
extract(const FuncExpr *call, const KlusterTerm *moment, KlusterTerm *term)
{
	const Field *field = field_of(call, moment->form, false);
	bool grows;

	term->form = call->funcresulttype == NUMERICOID ? KLUSTER_DECIMAL : KLUSTER_FLOAT;
	if (field == NULL || (term->form == KLUSTER_FLOAT && field->scale > 0) ||
		(moment->form == KLUSTER_TIMESTAMPTZ && field->unit != DTK_EPOCH && !count_on_utc()))
		return false;
	grows = (field->has & GROWS) != 0;
	term->most = field->unit == DTK_EPOCH									  ? 1e12
				 : field->unit == DTK_MICROSEC || field->unit == DTK_MILLISEC ? 6e7
																			  : 9999;
	term->scale = field->scale;
	term->may_be_infinite = grows && moment->may_be_infinite;
	term->pattern = unless_infinite(moment, 1, field->value, grows ? KLUSTER_INFINITE_NUMBER : "NULL",
									grows ? "-" KLUSTER_INFINITE_NUMBER : "NULL");
	return true;
}

static bool
truncate_to_field(const FuncExpr *call, const KlusterTerm *moment, KlusterTerm *term)
{
	const Field *field = field_of(call, moment->form, true);

	if (field == NULL || field->truncated == NULL)
		return false;
	kluster_take_values(term, moment);
	term->pattern =
		unless_infinite(moment, 1, psprintf("CAST(%s AS DATETIME(6))", field->truncated), "$1", "$1");
	return true;
}

/* With the same fields. */
static bool
cast(const FuncExpr *call, const KlusterTerm *moment, KlusterTerm *term)
{
	kluster_take_values(term, moment);
	(void) kluster_comparand_form(call->funcresulttype, -1, &term->form);
	if (term->form == KLUSTER_DATE)
		term->pattern = unless_infinite(moment, 1, "DATE($1)", "$1", "$1");
	else
		term->pattern = moment->form == KLUSTER_DATE ? "CAST($1 AS DATETIME(6))" : "$1";
	return true;
}

static bool
names_utc(const Expr *zone)
{
	return pg_strcasecmp(constant_text(zone), "UTC") == 0;
}

bool
kluster_moment_function_term(const KlusterScope *scope, const FuncExpr *call, KlusterTerm *term)
{
	KlusterTerm moment;

	if (!kluster_add_operand(scope, term, list_nth(call->args, list_length(call->args) == 1 ? 0 : 1),
							 &moment) ||
		!is_stored(&moment))
		return false;
	switch (call->funcid)
	{
		case F_EXTRACT_TEXT_DATE:
		case F_EXTRACT_TEXT_TIMESTAMP:
		case F_EXTRACT_TEXT_TIMESTAMPTZ:
		case F_DATE_PART_TEXT_TIMESTAMP:
		case F_DATE_PART_TEXT_TIMESTAMPTZ:
			return extract(call, &moment, term);
		case F_DATE_TRUNC_TEXT_TIMESTAMP:
			return truncate_to_field(call, &moment, term);
		case F_DATE_TRUNC_TEXT_TIMESTAMPTZ:
			return count_on_utc() && truncate_to_field(call, &moment, term);
		case F_DATE_TRUNC_TEXT_TIMESTAMPTZ_TEXT:
			return names_utc(lthird(call->args)) && truncate_to_field(call, &moment, term);
		case F_DATE_TIMESTAMP:
		case F_TIMESTAMP_DATE:
			return cast(call, &moment, term);
		case F_DATE_TIMESTAMPTZ:
		case F_TIMESTAMPTZ_DATE:
		case F_TIMESTAMP_TIMESTAMPTZ:
		case F_TIMESTAMPTZ_TIMESTAMP:
			return count_on_utc() && cast(call, &moment, term);
		case F_TIMEZONE_TEXT_TIMESTAMP:
		case F_TIMEZONE_TEXT_TIMESTAMPTZ:
			return names_utc(linitial(call->args)) && cast(call, &moment, term);
		default:
			return false;
	}
}
