/*
 * targets.c: writes select lists, from whose fields the compute node can make PostgreSQL's values.
 */
#include "postgres.h"

#include "utils/fmgroids.h"

#include "read/aggregate_result.h"
#include "read/deparse.h"
#include "read/expressions/term.h"
#include "read/shippable.h"
#include "types/decimal.h"

/* A sum or a count that the list already has. */
typedef struct Field
{
	const char *pattern;
	const List *operands;
	int position;
} Field;

static void
term_of(const KlusterDeparse *deparse, Expr *target, KlusterTerm *term)
{
	KlusterScope scope = {.own = deparse->own};

	*term = (KlusterTerm){0};
	if (!(IsA(target, Aggref) ? kluster_aggregate_term(&scope, (Aggref *) target, term)
							  : kluster_term(&scope, target, term)))
		elog(ERROR, "an expression of type %d is not for a shard", (int) nodeTag(target));
}

static const char *
with_scale(const KlusterTerm *term, const char *value, const char *scale)
{
	return term->has_scales ? psprintf("CONCAT(%s, '%c', %s)", value, KLUSTER_SCALE_SIGN, scale) : value;
}

/* Returns `fields`, with this one if it is new. Only a part of a pair can name another field. */
static List *
deparse_field(KlusterDeparse *deparse, List *fields, Field field, bool is_part)
{
	ListCell *cell;

	foreach(cell, is_part ? fields : NIL)
	{
		const Field *other = lfirst(cell);

		if (strcmp(other->pattern, field.pattern) == 0 && equal(other->operands, field.operands))
		{
			appendStringInfo(&deparse->out->sql, "'%c%d'", KLUSTER_SAME_FIELD, other->position);
			return fields;
		}
	}
	kluster_deparse_term(deparse, field.pattern, field.operands);
	return lappend(fields, memcpy(palloc(sizeof(Field)), &field, sizeof(Field)));
}

/*
 * The final function of sum() only asks whether there were rows. But PostgreSQL may also use its state for an average of the same
 * values.
 */
static bool
needs_count(const Aggref *aggregate, const List *targets)
{
	const ListCell *cell;

	foreach(cell, targets)
	{
		const Aggref *other = lfirst(cell);

		if (IsA(other, Aggref) && kluster_result_kind((const Expr *) other) != KLUSTER_ONE_FIELD &&
			other->aggfnoid != F_SUM_INT8 && other->aggfnoid != F_SUM_NUMERIC &&
			equal(other->args, aggregate->args))
			return true;
	}
	return false;
}

static List *
deparse_sum(KlusterDeparse *deparse, List *fields, Aggref *aggregate, int position, const List *targets)
{
	bool is_pair = kluster_result_kind((Expr *) aggregate) != KLUSTER_ONE_FIELD;
	KlusterTerm term;

	term_of(deparse, (Expr *) aggregate, &term);
	fields =
		deparse_field(deparse, fields,
					  (Field){with_scale(&term, term.pattern, term.scale_pattern), term.operands, position},
					  is_pair);
	if (!is_pair)
		return fields;
	appendStringInfoString(&deparse->out->sql, ", ");
	if (!needs_count(aggregate, targets))
	{
		appendStringInfoChar(&deparse->out->sql, '1');
		return fields;
	}
	return deparse_field(deparse, fields,
						 (Field){aggregate->aggdistinct != NIL ? "COUNT(DISTINCT $1)" : "COUNT($1)",
								 term.operands, position + 1},
						 true);
}

static void
deparse_value(KlusterDeparse *deparse, Expr *target)
{
	KlusterTerm term;

	term_of(deparse, target, &term);
	kluster_deparse_term(deparse, with_scale(&term, "$1", "#1"), list_make1(target));
}

static bool
is_sum(const Expr *target)
{
	return kluster_result_kind(target) != KLUSTER_ONE_FIELD ||
		   (IsA(target, Aggref) && ((const Aggref *) target)->aggfnoid == F_SUM_NUMERIC);
}

void
kluster_deparse_targets(KlusterDeparse *deparse, const List *targets)
{
	List *fields = NIL;
	int position = 0;
	const ListCell *cell;

	if (targets == NIL)
		appendStringInfoChar(&deparse->out->sql, '1');
	foreach(cell, targets)
	{
		Expr *target = lfirst(cell);

		if (position > 0)
			appendStringInfoString(&deparse->out->sql, ", ");
		if (IsA(target, Var))
			kluster_deparse_expression(deparse, target);
		else if (is_sum(target))
			fields = deparse_sum(deparse, fields, (Aggref *) target, position, targets);
		else
			deparse_value(deparse, target);
		position += kluster_result_kind(target) == KLUSTER_ONE_FIELD ? 1 : 2;
	}
}
