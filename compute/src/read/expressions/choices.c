/*
 * choices.c: CASE and COALESCE, and what is written with them: NULLIF, GREATEST and LEAST.
 *
 * MySQL's own GREATEST and LEAST give NULL if an argument is NULL, and none of its forms keeps the scale of the chosen decimal.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "lib/stringinfo.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "utils/lsyscache.h"
#include "utils/typcache.h"

#include "read/expressions/special_terms.h"
#include "read/expressions/term.h"
#include "read/shippable.h"

/* Each further argument of GREATEST triples its text. */
#define MOST_EXTREMES 4

typedef struct Choice
{
	const KlusterScope *scope;
	KlusterTerm *term;
	bool has_value; /* an alternative that is not NULL */
} Choice;

/* Values are computed before the statement is sent, also those of parts that no row reaches. */
static bool
add_part(Choice *choice, Expr *expression, KlusterTerm *part)
{
	bool is_first = choice->term->operands == NIL;

	return kluster_add_operand(choice->scope, choice->term, expression, part) &&
		   (is_first || !part->has_risky_value || choice->scope->is_definition);
}

static bool
add_alternative(Choice *choice, Expr *expression)
{
	KlusterTerm *term = choice->term;
	KlusterTerm found;

	if (!add_part(choice, expression, &found) || found.form == KLUSTER_ARRAY ||
		found.form == KLUSTER_OPAQUE ||
		(choice->scope->is_definition && (found.form == KLUSTER_DECIMAL || found.form == KLUSTER_PADDED)))
		return false;
	if (!choice->has_value)
		kluster_take_values(term, &found);
	else if (!found.is_null)
	{
		if (found.form != term->form || found.is_counted != term->is_counted)
			return false;
		/* Their substitutes may be equal, and would be sorted so. */
		if (found.is_only_compared && term->is_only_compared && !choice->scope->is_definition)
			return false;
		term->has_scales = term->has_scales || found.has_scales || found.scale != term->scale;
		term->scale = Max(term->scale, found.scale);
		term->nan_digits = Max(term->nan_digits, found.nan_digits);
		term->most = Max(term->most, found.most);
		term->may_be_infinite = term->may_be_infinite || found.may_be_infinite;
		term->is_only_compared = term->is_only_compared || found.is_only_compared;
	}
	choice->has_value = choice->has_value || !found.is_null;
	return true;
}

/* Has MySQL one type for all alternatives? */
static bool
finish(KlusterTerm *term)
{
	if ((term->form == KLUSTER_DECIMAL || term->form == KLUSTER_FLOAT) && term->may_be_infinite &&
		(term->has_scales || term->most > KLUSTER_FINITE_NUMBERS))
		return false;
	term->has_scales = term->has_scales && term->form == KLUSTER_DECIMAL;
	return term->form != KLUSTER_DECIMAL ||
		   (kluster_fits_decimal(term, 0) && kluster_make_room_for_nan(term));
}

static bool
searched_case(const KlusterScope *scope, const CaseExpr *expression, KlusterTerm *term)
{
	Choice choice = {scope, term};
	StringInfoData scale;
	ListCell *cell;

	initStringInfo(&scale);
	foreach(cell, expression->args)
	{
		CaseWhen *when = lfirst_node(CaseWhen, cell);
		KlusterTerm condition;

		if (!add_part(&choice, when->expr, &condition) || condition.form != KLUSTER_BOOLEAN ||
			!add_alternative(&choice, when->result))
			return false;
		appendStringInfo(&scale, " WHEN $%d THEN #%d", list_length(term->operands) - 1,
						 list_length(term->operands));
	}
	if (expression->defresult == NULL || !add_alternative(&choice, expression->defresult))
		return false;
	term->scale_pattern = psprintf("(CASE%s ELSE #%d END)", scale.data, list_length(term->operands));
	return finish(term);
}

static bool
coalesce(const KlusterScope *scope, const CoalesceExpr *expression, KlusterTerm *term)
{
	Choice choice = {scope, term};
	StringInfoData scale;
	ListCell *cell;

	initStringInfo(&scale);
	foreach(cell, expression->args)
	{
		if (!add_alternative(&choice, lfirst(cell)))
			return false;
		appendStringInfo(&scale, "%s#%d", scale.len == 0 ? "" : ",", list_length(term->operands));
	}
	term->scale_pattern = psprintf("COALESCE(%s)", scale.data);
	return finish(term);
}

Expr *
kluster_make_case(Expr *condition, Expr *then, Expr *otherwise)
{
	CaseExpr *choice = makeNode(CaseExpr);
	CaseWhen *when = makeNode(CaseWhen);
	const Node *typed = (Node *) (then != NULL ? then : otherwise);
	Expr *null;

	choice->casetype = exprType(typed);
	choice->casecollid = exprCollation(typed);
	null = (Expr *) makeNullConst(choice->casetype, exprTypmod(typed), choice->casecollid);
	when->expr = condition;
	when->result = then != NULL ? then : null;
	choice->args = list_make1(when);
	choice->defresult = otherwise != NULL ? otherwise : null;
	choice->location = when->location = -1;
	return (Expr *) choice;
}

static Expr *
comparison(Oid operator, Expr * left, Expr *right, Oid collation)
{
	OpExpr *operation =
		(OpExpr *) make_opclause(operator, BOOLOID, false, left, right, InvalidOid, collation);

	set_opfuncid(operation);
	return (Expr *) operation;
}

/* The side of a comparison in `CASE tested WHEN`, with `tested` in it. NULL if it has an unknown form. */
static Expr *
with_tested(Expr *side, Expr *tested)
{
	Expr *copy;
	Expr **inner;

	if (IsA(side, CaseTestExpr))
		return tested;
	if (!IsA(side, RelabelType) && (!IsA(side, FuncExpr) || list_length(((FuncExpr *) side)->args) != 1))
		return NULL;
	copy = copyObject(side);
	inner = IsA(copy, RelabelType) ? &((RelabelType *) copy)->arg
								   : (Expr **) &linitial(((FuncExpr *) copy)->args);
	*inner = with_tested(*inner, tested);
	return *inner == NULL ? NULL : copy;
}

static Expr *
as_searched(const CaseExpr *simple)
{
	CaseExpr *searched = copyObject(unconstify(CaseExpr *, simple));
	ListCell *cell;

	searched->arg = NULL;
	foreach(cell, searched->args)
	{
		OpExpr *test = (OpExpr *) lfirst_node(CaseWhen, cell)->expr;

		if (!IsA(test, OpExpr) || list_length(test->args) != 2 ||
			(linitial(test->args) = with_tested(linitial(test->args), simple->arg)) == NULL)
			return NULL;
	}
	return (Expr *) searched;
}

/* As in PostgreSQL, the first of equal values is chosen. */
static Expr *
extreme_as_case(const MinMaxExpr *extreme)
{
	const TypeCacheEntry *type = lookup_type_cache(extreme->minmaxtype, TYPECACHE_LT_OPR | TYPECACHE_GT_OPR);
	Oid beats = extreme->op == IS_GREATEST ? type->gt_opr : type->lt_opr;
	Expr *best = linitial(extreme->args);
	ListCell *cell;

	if (!OidIsValid(beats) || list_length(extreme->args) > MOST_EXTREMES)
		return NULL;
	for_each_from(cell, extreme->args, 1)
	{
		NullTest *is_null = makeNode(NullTest);

		is_null->arg = best;
		is_null->nulltesttype = IS_NULL;
		is_null->location = -1;
		best = kluster_make_case(make_orclause(list_make2(is_null, comparison(beats, lfirst(cell), best,
																			  extreme->inputcollid))),
								 lfirst(cell), best);
	}
	return best;
}

static Expr *
null_if_as_case(const NullIfExpr *null_if)
{
	Expr *value = linitial(null_if->args);

	return kluster_make_case(comparison(null_if->opno, value, lsecond(null_if->args), null_if->inputcollid),
							 NULL, value);
}

bool
kluster_choice_term(const KlusterScope *scope, Expr *expression, KlusterTerm *term)
{
	Expr *rewritten;

	if (IsA(expression, CoalesceExpr))
		return coalesce(scope, (CoalesceExpr *) expression, term);
	if (IsA(expression, CaseExpr) && ((CaseExpr *) expression)->arg == NULL)
		return searched_case(scope, (CaseExpr *) expression, term);
	if (scope->is_definition)
		return false;
	rewritten = IsA(expression, CaseExpr)	  ? as_searched((CaseExpr *) expression)
				: IsA(expression, MinMaxExpr) ? extreme_as_case((MinMaxExpr *) expression)
											  : null_if_as_case((NullIfExpr *) expression);
	return rewritten != NULL && kluster_term_as(scope, rewritten, term);
}
