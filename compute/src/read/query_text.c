/*
 * query_text.c: SQL text with placeholders, and their replacement by values.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "utils/array.h"
#include "utils/lsyscache.h"

#include "read/expressions/attempt.h"
#include "read/expressions/precision.h"
#include "read/expressions/term.h"
#include "read/indexes/bound.h"
#include "read/indexes/search.h"
#include "read/query_text.h"
#include "remote/connections/computed_error.h"

void
kluster_text_init(KlusterText *text)
{
	memset(text, 0, sizeof(*text));
	initStringInfo(&text->sql);
	text->terms_in_utc = kluster_terms_in_utc;
}

void
kluster_text_hole(KlusterText *text, KlusterHole hole, Expr *expression, Oid type, int32 typmod)
{
	text->offsets = lappend_int(text->offsets, text->sql.len);
	text->holes = lappend_int(text->holes, hole);
	text->types = lappend_oid(text->types, type);
	text->typmods = lappend_int(text->typmods, typmod);
	text->expressions = lappend(text->expressions, expression);
	text->lengths = lappend_int(text->lengths, text->longest);
	text->risks = lappend_int(text->risks, KLUSTER_NO_RISK);
}

void
kluster_postpone_error(KlusterText *text, KlusterRisk risk)
{
	if (!text->fails_at_once || risk == KLUSTER_EFFECT)
		llast_int(text->risks) = risk;
}

void
kluster_text_search(KlusterText *text, List *search, List *values)
{
	ListCell *cell;

	text->searches = lappend(text->searches, search);
	kluster_text_hole(text, KLUSTER_HOLE_SEARCH, (Expr *) makeBoolConst(true, false), InvalidOid, -1);
	foreach(cell, values)
		kluster_text_hole(text, KLUSTER_HOLE_KEY, lfirst(cell), InvalidOid, -1);
}

List *
kluster_text_node(const KlusterText *text)
{
	return list_concat(list_make5(makeString(pstrdup(text->sql.data)), text->offsets, text->holes,
								  text->types, text->typmods),
					   list_make4(text->lengths, text->searches, text->risks,
								  makeBoolean(text->terms_in_utc != kluster_terms_in_utc)));
}

static List *
searches_of(List *node)
{
	return list_nth(node, 6);
}

static KlusterCodec *
codec_of_hole(KlusterHole hole, Oid type, int32 typmod)
{
	switch (hole)
	{
		case KLUSTER_HOLE_STORED:
			return kluster_codec(type, typmod);
		case KLUSTER_HOLE_LIST:
			return kluster_comparand_codec(get_element_type(getBaseType(type)), -1);
		case KLUSTER_HOLE_SEARCH:
		case KLUSTER_HOLE_KEY:
			return NULL;
		case KLUSTER_HOLE_COMPARAND:
		case KLUSTER_HOLE_LOWER:
		case KLUSTER_HOLE_UPPER:
			break;
	}
	return kluster_comparand_codec(type, typmod);
}

KlusterQuery *
kluster_query_begin(List *node, List *expressions, PlanState *parent)
{
	KlusterQuery *query = palloc0(sizeof(KlusterQuery));

	query->sql = strVal(linitial(node));
	query->count = list_length(lsecond(node));
	query->offsets = palloc(sizeof(int) * (query->count + 1));
	query->holes = palloc(sizeof(KlusterHole) * (query->count + 1));
	query->codecs = palloc(sizeof(KlusterCodec *) * (query->count + 1));
	for (int i = 0; i < query->count; i++)
	{
		query->offsets[i] = list_nth_int(lsecond(node), i);
		query->holes[i] = (KlusterHole) list_nth_int(lthird(node), i);
		query->codecs[i] = codec_of_hole(query->holes[i], list_nth_oid(lfourth(node), i),
										 list_nth_int(list_nth(node, 4), i));
		if (query->codecs[i] != NULL)
			kluster_fit_codec(query->codecs[i], list_nth_int(list_nth(node, 5), i));
		if (query->holes[i] == KLUSTER_HOLE_SEARCH)
			query->searches =
				lappend(query->searches,
						kluster_begin_search(list_nth(searches_of(node), list_length(query->searches))));
	}
	query->risks = list_nth(node, 7);
	query->counts_on_utc = boolVal(list_nth(node, 8));
	query->values = palloc(sizeof(NullableDatum) * (query->count + 1));
	query->states = ExecInitExprList(expressions, parent);
	initStringInfo(&query->filled);
	return query;
}

void
kluster_append_list(StringInfo out, KlusterCodec *codec, Datum value, bool may_search)
{
	ArrayIterator items = array_create_iterator(DatumGetArrayTypeP(value), 0, NULL);
	Datum item;
	bool is_null;
	char separator = '(';
	int count = 0;

	while (array_iterate(items, &item, &is_null))
	{
		appendStringInfoChar(out, separator);
		separator = ',';
		count++;
		if (is_null)
			appendStringInfoString(out, "NULL");
		else
			kluster_append_comparand(out, codec, item);
	}
	/* MySQL takes a list of one item for an equality, for which it rounds (expressions/precision.h). */
	if (may_search && count == 1 && !is_null && kluster_has_fraction(codec->mapped.form))
	{
		appendStringInfoChar(out, ',');
		kluster_append_comparand(out, codec, item);
	}
	/* MySQL does not allow an empty list, but an empty subquery. */
	appendStringInfoString(out, separator == '(' ? "(SELECT NULL FROM DUAL WHERE FALSE)" : ")");
	array_free_iterator(items);
}

/* Except for <=>, a comparison of MySQL skips its right side if the left one is NULL, so the error comes behind it. */
static void
fill_with_error(KlusterQuery *query, int hole, const ErrorData *error)
{
	const char *failing = kluster_postponed_error(error);
	const char *at = query->sql + query->offsets[hole];
	KlusterForm form = query->codecs[hole]->mapped.form;

	query->has_error = true;
	query->assigns_error |= query->holes[hole] == KLUSTER_HOLE_STORED;
	if (query->holes[hole] == KLUSTER_HOLE_LIST)
		appendStringInfo(&query->filled, "(NULL) OR %s", failing);
	else if (query->holes[hole] == KLUSTER_HOLE_COMPARAND && *at == ')' && strchr("<=>", at[-2]) != NULL &&
			 strncmp(at - 4, "<=>", 3) != 0)
		appendStringInfo(&query->filled, "NULL OR %s", failing);
	else /* MySQL skips the test for NULL of what cannot be NULL. A number must not change the type of the expression around it. */
		appendStringInfo(&query->filled, "IF(%s, NULL, %s)", failing,
						 form == KLUSTER_INTEGER || form == KLUSTER_DECIMAL || form == KLUSTER_BOOLEAN
							 ? "0"
							 : "NULL");
}

static void
fill_hole(KlusterQuery *query, int hole, ExprState *state, ExprContext *context)
{
	const ErrorData *error =
		kluster_attempt_value(state, context, (KlusterRisk) list_nth_int(query->risks, hole),
							  &query->values[hole]);
	Datum value = query->values[hole].value;

	if (error != NULL)
		fill_with_error(query, hole, error);
	else if (query->values[hole].isnull)
		appendStringInfoString(&query->filled, query->holes[hole] == KLUSTER_HOLE_LIST ? "(NULL)" : "NULL");
	else if (query->holes[hole] == KLUSTER_HOLE_LIST)
		kluster_append_list(&query->filled, query->codecs[hole], value, true);
	else if (query->holes[hole] == KLUSTER_HOLE_COMPARAND)
		kluster_append_comparand(&query->filled, query->codecs[hole], value);
	else if (query->holes[hole] == KLUSTER_HOLE_STORED)
		kluster_append_value(&query->filled, query->codecs[hole], value);
	else
		kluster_append_bound(&query->filled, query->codecs[hole], exprType((Node *) state->expr), value,
							 query->holes[hole] == KLUSTER_HOLE_UPPER);
}

static void
fill_search(KlusterQuery *query, int hole, KlusterSearch *search, ExprContext *context)
{
	Datum *values = palloc(sizeof(Datum) * (query->count - hole));
	bool *nulls = palloc(sizeof(bool) * (query->count - hole));

	for (int i = 0, key = hole + 1; key < query->count && query->holes[key] == KLUSTER_HOLE_KEY; i++, key++)
		values[i] = ExecEvalExpr(list_nth(query->states, key), context, &nulls[i]);
	if (kluster_search_estimates(search))
		kluster_give_estimator(search, query->connect == NULL ? NULL : query->connect(query->argument));
	kluster_append_searched(&query->filled, search, values, nulls);
	query->lacks_estimate = query->lacks_estimate || kluster_search_lacks_estimate(search);
}

const char *
kluster_query_fill(KlusterQuery *query, ExprContext *context)
{
	MemoryContext caller;
	int done = 0;
	int searches = 0;

	if (query->counts_on_utc)
		kluster_require_utc();
	if (query->count == 0)
		return query->sql;
	caller = MemoryContextSwitchTo(context->ecxt_per_tuple_memory);
	resetStringInfo(&query->filled);
	query->lacks_estimate = query->has_error = query->assigns_error = false;
	query->is_being_filled = true;
	for (int i = 0; i < query->count; i++)
	{
		appendBinaryStringInfo(&query->filled, query->sql + done, query->offsets[i] - done);
		done = query->offsets[i];
		if (query->holes[i] == KLUSTER_HOLE_SEARCH)
			fill_search(query, i, list_nth(query->searches, searches++), context);
		else if (query->holes[i] != KLUSTER_HOLE_KEY)
			fill_hole(query, i, list_nth(query->states, i), context);
	}
	appendStringInfoString(&query->filled, query->sql + done);
	query->is_being_filled = false;
	MemoryContextSwitchTo(caller);
	return query->filled.data;
}

char *
kluster_query_show(List *node)
{
	StringInfoData shown;
	const char *sql = strVal(linitial(node));
	int done = 0;
	int searches = 0;
	int number = 1;
	ListCell *cell;

	initStringInfo(&shown);
	foreach(cell, lsecond(node))
	{
		int hole = list_nth_int(lthird(node), foreach_current_index(cell));

		appendBinaryStringInfo(&shown, sql + done, lfirst_int(cell) - done);
		if (hole == KLUSTER_HOLE_SEARCH)
			kluster_show_search(&shown, list_nth(searches_of(node), searches++), number);
		else if (hole != KLUSTER_HOLE_KEY)
			appendStringInfo(&shown, "$%d", number);
		number += hole != KLUSTER_HOLE_SEARCH;
		done = lfirst_int(cell);
	}
	appendStringInfoString(&shown, sql + done);
	return shown.data;
}
