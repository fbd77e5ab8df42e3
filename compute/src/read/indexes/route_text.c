/*
 * route_text.c: what a route adds to the statement of a scan.
 */
#include "postgres.h"

#include "access/stratnum.h"
#include "catalog/pg_am.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "base/quote.h"
#include "read/expressions/special_terms.h"
#include "read/indexes/bound.h"
#include "read/indexes/null_order.h"
#include "read/indexes/route_text.h"
#include "read/indexes/search.h"
#include "read/shippable.h"
#include "types/stand_in.h"

static void
deparse_search(KlusterDeparse *deparse, const KlusterUse *use, bool with_missing)
{
	List *values;
	List *search = kluster_plan_search(use, with_missing, &values);

	kluster_text_search(deparse->out, search, values);
}

static void
deparse_bound(KlusterDeparse *deparse, const List *arguments, bool is_upper)
{
	Node *column = linitial(arguments);

	kluster_deparse_expression(deparse, (Expr *) column);
	appendStringInfoString(&deparse->out->sql, is_upper ? " <= " : " >= ");
	kluster_text_hole(deparse->out, is_upper ? KLUSTER_HOLE_UPPER : KLUSTER_HOLE_LOWER,
					  copyObject(lsecond(arguments)), getBaseType(exprType(column)), -1);
}

static void
deparse_bounds(KlusterDeparse *deparse, const KlusterIndex *index, const KlusterKey *key)
{
	List *arguments;
	Oid comparison = kluster_bound_operator(key->condition, &arguments);
	int strategy = index->info.relam == HASH_AM_OID
					   ? BTEqualStrategyNumber
					   : get_op_opfamily_strategy(comparison, index->info.opfamily[linitial_int(key->parts)]);

	if (strategy >= BTEqualStrategyNumber)
		deparse_bound(deparse, arguments, false);
	if (strategy == BTEqualStrategyNumber)
		appendStringInfoString(&deparse->out->sql, " AND ");
	if (strategy <= BTEqualStrategyNumber)
		deparse_bound(deparse, arguments, true);
}

/* Conditions that are joined by AND. */
typedef struct Conjunction
{
	const char *separator; /* before the next one */
	bool is_side;		   /* of an OR, whose conditions the shard may not get otherwise */
} Conjunction;

static void
begin_condition(KlusterDeparse *deparse, Conjunction *conjunction)
{
	appendStringInfoString(&deparse->out->sql, conjunction->separator);
	conjunction->separator = " AND ";
}

static void
deparse_keys(KlusterDeparse *deparse, Conjunction *conjunction, const KlusterUse *use)
{
	ListCell *cell;

	foreach(cell, use->keys)
	{
		const KlusterKey *key = lfirst(cell);

		if (key->form == KLUSTER_KEY_SENT && !conjunction->is_side)
			continue;
		begin_condition(deparse, conjunction);
		if (key->form == KLUSTER_KEY_BOUND)
			deparse_bounds(deparse, use->index, key);
		else if (kluster_ships_condition(deparse->own, key->condition))
			kluster_deparse_conditions(deparse, "", list_make1(copyObject(key->condition)));
		else
			appendStringInfoString(&deparse->out->sql, "TRUE");
	}
}

static void deparse_uses(KlusterDeparse *deparse, Conjunction *conjunction, List *uses);

static void
deparse_alternatives(KlusterDeparse *deparse, const KlusterUse *use)
{
	ListCell *cell;

	foreach(cell, use->alternatives)
	{
		Conjunction side = {foreach_current_index(cell) == 0 ? "((" : ") OR (", true};

		deparse_uses(deparse, &side, lfirst(cell));
	}
	appendStringInfoString(&deparse->out->sql, "))");
}

static void
deparse_uses(KlusterDeparse *deparse, Conjunction *conjunction, List *uses)
{
	ListCell *cell;

	foreach(cell, uses)
	{
		const KlusterUse *use = lfirst(cell);

		if (use->is_native && use->index != NULL)
			deparse_keys(deparse, conjunction, use);
		else if (!use->is_native || use->filters || conjunction->is_side)
		{
			begin_condition(deparse, conjunction);
			if (use->index == NULL)
				deparse_alternatives(deparse, use);
			else
				deparse_search(deparse, use, true);
		}
	}
}

/* Returns false if a name cannot stand in a comment. */
static bool
append_names(StringInfo out, List *uses)
{
	ListCell *cell;
	ListCell *side;

	foreach(cell, uses)
	{
		const KlusterUse *use = lfirst(cell);

		foreach(side, use->alternatives)
			if (!append_names(out, lfirst(side)))
				return false;
		if (use->index == NULL)
			continue;
		if (use->index->name == NULL || strstr(use->index->name, "*/") != NULL)
			return false;
		appendStringInfoString(out, out->len == 0 ? "" : ", ");
		kluster_append_identifier(out, use->index->name);
	}
	return true;
}

/* Unlike FORCE INDEX, the hint is no error while an index is renamed or dropped on the shard. */
static char *
hint_of(const KlusterSelect *select, const KlusterRoute *route)
{
	StringInfoData alias;
	StringInfoData names;

	if (!route->is_forced)
		return NULL;
	initStringInfo(&alias);
	initStringInfo(&names);
	kluster_append_alias(&alias, select->from->relid);
	return append_names(&names, route->uses) ? psprintf("INDEX(%s %s)", alias.data, names.data) : NULL;
}

static void
add_uses(KlusterDeparse *deparse, const char *prefix, const void *route)
{
	Conjunction conjunction = {prefix, false};

	deparse_uses(deparse, &conjunction, ((const KlusterRoute *) route)->uses);
}

static void
add_missing(KlusterDeparse *deparse, const char *prefix, const void *use)
{
	appendStringInfoString(&deparse->out->sql, prefix);
	kluster_append_missing(&deparse->out->sql, KLUSTER_SORT_KEY,
						   kluster_searched_column(((const KlusterUse *) use)->index));
}

static void
add_computed(KlusterDeparse *deparse, const char *prefix, const void *use)
{
	appendStringInfoString(&deparse->out->sql, prefix);
	deparse_search(deparse, use, false);
}

static void
add_nulls_of_group(KlusterDeparse *deparse, const char *prefix, const void *route)
{
	Conjunction conjunction = {prefix, false};

	deparse_uses(deparse, &conjunction, ((const KlusterRoute *) route)->uses);
	begin_condition(deparse, &conjunction);
	appendStringInfoString(&deparse->out->sql, KLUSTER_NULLS_OF_GROUP);
}

static void
deparse_ranges(KlusterDeparse *deparse, const KlusterSelect *ranges, int count)
{
	for (int i = 0; i < count; i++)
	{
		if (count > 1)
			appendStringInfoString(&deparse->out->sql, i == 0 ? "(" : KLUSTER_BETWEEN_RANGES "(");
		kluster_deparse_select(deparse, &ranges[i]);
		if (count > 1)
			appendStringInfoChar(&deparse->out->sql, ')');
	}
}

static void
deparse_by_sort_key(KlusterDeparse *deparse, KlusterSelect *select, const KlusterRoute *route)
{
	const KlusterIndexOrder *order = route->order;
	const char *column = kluster_searched_column(order->index);
	KlusterSelect missing;

	select->last_field = psprintf("IF(LENGTH(%s) <= %d, '', LEFT(%s, %d))", column, KLUSTER_ORDERED_BYTES,
								  column, KLUSTER_ORDERED_BYTES);
	select->argument = linitial(route->uses);
	missing = *select;
	missing.add_conditions = add_missing;
	missing.pathkeys = NIL;
	select->add_conditions = add_computed;
	select->first_order = psprintf("%s%s", column, order->is_backward ? " DESC" : "");
	select->pathkeys = list_copy_tail(order->pathkeys, order->own);
	deparse_ranges(deparse, (KlusterSelect[]){missing, *select}, 2);
}

static Expr *
null_test(Expr *column, bool is_null)
{
	NullTest *test = makeNode(NullTest);

	test->arg = (Expr *) strip_implicit_coercions((Node *) column);
	test->nulltesttype = is_null ? IS_NULL : IS_NOT_NULL;
	test->location = -1;
	return (Expr *) test;
}

/* A copy. Where MySQL would sort the rows of a range, IS NOT NULL gets a form in which it finds none. */
static List *
for_order(List *conditions, const KlusterIndexOrder *order)
{
	ListCell *cell;

	conditions = copyObject(conditions);
	foreach(cell, order->is_mixed && order->is_backward ? conditions : NIL)
	{
		NullTest *test = lfirst(cell);
		BooleanTest *hidden;

		if (!IsA(test, NullTest) || test->nulltesttype != IS_NOT_NULL)
			continue;
		hidden = makeNode(BooleanTest);
		hidden->arg = null_test(test->arg, true);
		hidden->booltesttype = IS_FALSE;
		hidden->location = -1;
		lfirst(cell) = hidden;
	}
	return conditions;
}

static KlusterSelect
with_null_test(const KlusterSelect *select, const KlusterIndexOrder *order, Expr *column, bool is_null)
{
	KlusterSelect range = *select;

	range.where = for_order(lappend(list_copy(select->where), null_test(column, is_null)), order);
	return range;
}

/* The stand-ins of long values are in order only by their beginnings (table/keys/overflow.h), and the largest floats by their signs. */
static char *
place_of_long_value(KlusterDeparse *deparse, Expr *column)
{
	int beginning = kluster_longest_of(deparse, column) - KLUSTER_STAND_IN_END;
	KlusterText text;
	KlusterDeparse stored = {.root = deparse->root, .own = deparse->own, .out = &text};

	kluster_text_init(&text);
	kluster_deparse_stored(&stored, column);
	if (kluster_has_float_sentinels(deparse->own, column))
		return psprintf("IF(ABS(%s) >= " CppAsString2(KLUSTER_INFINITE_FLOAT) ", SIGN(%s), '')",
						text.sql.data, text.sql.data);
	return psprintf("IF(CHAR_LENGTH(%s) > %d, LEFT(%s, %d), '')", text.sql.data, beginning, text.sql.data,
					beginning);
}

static void
deparse_with_nulls_apart(KlusterDeparse *deparse, KlusterSelect *select, const KlusterIndexOrder *order)
{
	Expr *column = linitial_node(EquivalenceMember, order->members)->em_expr;
	bool nulls_first = linitial_node(PathKey, order->pathkeys)->pk_nulls_first;
	KlusterSelect ranges[3];
	int count = 0;

	if (order->has_runs)
		select->last_field = order->misplaced != NULL ? "1" : place_of_long_value(deparse, column);
	if (kluster_has_late_nulls(order))
	{
		KlusterSelect nulls = *select;

		nulls.where = copyObject(select->where);
		nulls.last_field = "NULL";
		nulls.add_conditions = add_nulls_of_group;
		nulls.pathkeys = NIL;
		ranges[count++] = nulls;
	}
	if (order->splits_nulls)
	{
		ranges[count++] = with_null_test(select, order, column, nulls_first);
		ranges[count++] = with_null_test(select, order, column, !nulls_first);
	}
	else
		ranges[count++] = *select;
	deparse_ranges(deparse, ranges, count);
}

void
kluster_deparse_route(KlusterDeparse *deparse, const KlusterSelect *plain, const KlusterRoute *route)
{
	KlusterSelect select = *plain;

	select.hint = hint_of(plain, route);
	select.add_conditions = add_uses;
	select.argument = route;
	select.has_index_order = route->order != NULL;
	if (route->order != NULL)
		select.where = for_order(select.where, route->order);
	if (!kluster_has_ranges(route))
		kluster_deparse_select(deparse, &select);
	else if (route->order->index->column != NULL)
		deparse_by_sort_key(deparse, &select, route);
	else
		deparse_with_nulls_apart(deparse, &select, route->order);
}
