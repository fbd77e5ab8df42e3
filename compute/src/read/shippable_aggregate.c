/*
 * shippable_aggregate.c: which aggregates a shard can compute with the same result as PostgreSQL.
 *
 * Excluded are sums and averages of real and double, whose last digits depend on the order of the rows, and
 * all statistical aggregates.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

#include "read/expressions/special_terms.h"
#include "read/expressions/term.h"
#include "read/shippable.h"

typedef enum Operand
{
	OPERAND_NONE,	/* count(*) */
	OPERAND_ANY,	/* count(x) */
	OPERAND_NUMBER, /* exact numbers */
	OPERAND_ORDERED,
	OPERAND_BOOLEAN
} Operand;

typedef struct Aggregate
{
	Oid function;
	const char *remote;
	Operand operand;
} Aggregate;

static const Aggregate aggregates[] = {
	{F_COUNT_, "COUNT", OPERAND_NONE},
	{F_COUNT_ANY, "COUNT", OPERAND_ANY},
	/* MySQL computes sums of exact numbers as decimals with up to 65 digits. */
	{F_SUM_INT2, "SUM", OPERAND_NUMBER},
	{F_SUM_INT4, "SUM", OPERAND_NUMBER},
	{F_SUM_INT8, "SUM", OPERAND_NUMBER},
	{F_SUM_NUMERIC, "SUM", OPERAND_NUMBER},
	/* Fetched as sum and count, and divided on the compute node (aggregate_result.h). */
	{F_AVG_INT2, "SUM", OPERAND_NUMBER},
	{F_AVG_INT4, "SUM", OPERAND_NUMBER},
	{F_AVG_INT8, "SUM", OPERAND_NUMBER},
	{F_AVG_NUMERIC, "SUM", OPERAND_NUMBER},
	{F_MIN_INT2, "MIN", OPERAND_ORDERED},
	{F_MIN_INT4, "MIN", OPERAND_ORDERED},
	{F_MIN_INT8, "MIN", OPERAND_ORDERED},
	{F_MIN_NUMERIC, "MIN", OPERAND_ORDERED},
	{F_MIN_DATE, "MIN", OPERAND_ORDERED},
	{F_MIN_TIME, "MIN", OPERAND_ORDERED},
	{F_MIN_TIMESTAMP, "MIN", OPERAND_ORDERED},
	{F_MIN_TIMESTAMPTZ, "MIN", OPERAND_ORDERED},
	{F_MIN_TEXT, "MIN", OPERAND_ORDERED},
	{F_MAX_INT2, "MAX", OPERAND_ORDERED},
	{F_MAX_INT4, "MAX", OPERAND_ORDERED},
	{F_MAX_INT8, "MAX", OPERAND_ORDERED},
	{F_MAX_NUMERIC, "MAX", OPERAND_ORDERED},
	{F_MAX_DATE, "MAX", OPERAND_ORDERED},
	{F_MAX_TIME, "MAX", OPERAND_ORDERED},
	{F_MAX_TIMESTAMP, "MAX", OPERAND_ORDERED},
	{F_MAX_TIMESTAMPTZ, "MAX", OPERAND_ORDERED},
	{F_MAX_TEXT, "MAX", OPERAND_ORDERED},
	/* In MySQL, true is 1. */
	{F_BOOL_AND, "MIN", OPERAND_BOOLEAN},
	{F_EVERY, "MIN", OPERAND_BOOLEAN},
	{F_BOOL_OR, "MAX", OPERAND_BOOLEAN},
};

/* A statement sums fewer than 10^15 rows. */
#define ROW_DIGITS 15

static const Aggregate *
find_aggregate(Oid function)
{
	for (size_t i = 0; i < lengthof(aggregates); i++)
		if (aggregates[i].function == function)
			return &aggregates[i];
	return NULL;
}

/* The rows that FILTER leaves out count as NULL, which all these aggregates ignore. */
static Expr *
argument_of(const Aggref *aggregate)
{
	Expr *argument = aggregate->args == NIL ? (Expr *) makeBoolConst(true, false)
											: linitial_node(TargetEntry, aggregate->args)->expr;

	return aggregate->aggfilter == NULL ? argument : kluster_make_case(aggregate->aggfilter, argument, NULL);
}

/* Which of equal values is taken would show in the result of all but count(). */
static bool
is_distinguished(const Aggref *aggregate, Operand kind, const KlusterTerm *argument)
{
	KlusterType type = {.form = argument->form};
	Oid collation = exprCollation((Node *) linitial_node(TargetEntry, aggregate->args)->expr);

	return kluster_has_equality(&type) &&
		   (!OidIsValid(collation) || get_collation_isdeterministic(collation)) &&
		   !argument->is_only_compared && (argument->form != KLUSTER_FLOAT || argument->scale == 0) &&
		   (kind == OPERAND_ANY || !argument->has_scales);
}

static bool
result_of(const Aggref *aggregate, Operand kind, const KlusterTerm *argument, KlusterTerm *term)
{
	KlusterType type = {.form = argument->form};

	switch (kind)
	{
		case OPERAND_NONE:
		case OPERAND_ANY:
			term->form = KLUSTER_INTEGER;
			term->most = pow(10, ROW_DIGITS);
			return true;
		case OPERAND_NUMBER:
			/* In both, the sum has the largest scale of its values. */
			kluster_take_values(term, argument);
			term->form = aggregate->aggtype == INT8OID ? KLUSTER_INTEGER : KLUSTER_DECIMAL;
			term->most = Min(argument->most * pow(10, ROW_DIGITS), kluster_most_of(aggregate->aggtype));
			term->scale_pattern = "MAX(#1)";
			return (argument->form == KLUSTER_INTEGER || argument->form == KLUSTER_DECIMAL) &&
				   !argument->may_be_infinite && kluster_fits_decimal(argument, ROW_DIGITS) &&
				   kluster_sum_with_nan(term, argument);
		case OPERAND_ORDERED:
			kluster_take_values(term, argument);
			return kluster_has_order(&type, aggregate->inputcollid) && !argument->has_scales &&
				   !argument->is_only_compared;
		case OPERAND_BOOLEAN:
			term->form = KLUSTER_BOOLEAN;
			return argument->form == KLUSTER_BOOLEAN;
	}
	return false;
}

bool
kluster_aggregate_term(const KlusterScope *scope, const Aggref *aggregate, KlusterTerm *term)
{
	const Aggregate *found = find_aggregate(aggregate->aggfnoid);
	bool is_distinct = aggregate->aggdistinct != NIL;
	KlusterTerm argument;

	if (found == NULL || DO_AGGSPLIT_COMBINE(aggregate->aggsplit) || aggregate->aggorder != NIL ||
		aggregate->agglevelsup > 0 || !kluster_add_operand(scope, term, argument_of(aggregate), &argument))
		return false;
	term->pattern = aggregate->args == NIL && aggregate->aggfilter == NULL
						? "COUNT(*)"
						: psprintf("%s(%s$1)", found->remote, is_distinct ? "DISTINCT " : "");
	return (!is_distinct || is_distinguished(aggregate, found->operand, &argument)) &&
		   result_of(aggregate, found->operand, &argument, term);
}

bool
kluster_ships_aggregate(Relids own, Aggref *aggregate)
{
	KlusterScope scope = {.own = own};
	KlusterTerm term = {0};

	return kluster_aggregate_term(&scope, aggregate, &term);
}
