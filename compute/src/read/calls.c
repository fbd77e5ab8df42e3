/*
 * calls.c: counts the calls of functions that can use tables.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "nodes/nodeFuncs.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "read/calls.h"

static KlusterCalls counted = {0};

/* A ring, by the number of the call. A policy adds a call for each partition. */
static Oid last_stables[1024];

static const Oid reading_functions[] = {F_QUERY_TO_XML,			  F_QUERY_TO_XML_AND_XMLSCHEMA,
										F_TABLE_TO_XML,			  F_TABLE_TO_XML_AND_XMLSCHEMA,
										F_SCHEMA_TO_XML,		  F_SCHEMA_TO_XML_AND_XMLSCHEMA,
										F_DATABASE_TO_XML,		  F_DATABASE_TO_XML_AND_XMLSCHEMA,
										F_TS_STAT_TEXT,			  F_TS_STAT_TEXT_TEXT,
										F_TS_REWRITE_TSQUERY_TEXT};

static bool
is_reading_built_in(Oid function)
{
	for (size_t i = 0; i < lengthof(reading_functions); i++)
		if (function == reading_functions[i])
			return true;
	return false;
}

/* tablefunc is the only trusted extension of PostgreSQL that runs queries. */
static bool
is_in_tablefunc(HeapTuple function)
{
	bool is_null;
	Datum library = SysCacheGetAttr(PROCOID, function, Anum_pg_proc_probin, &is_null);

	return !is_null && ((Form_pg_proc) GETSTRUCT(function))->provolatile == PROVOLATILE_STABLE &&
		   strstr(TextDatumGetCString(library), "tablefunc") != NULL;
}

/* Other functions in C, such as those for sequences and UUIDs, count as IMMUTABLE. */
static char
volatility_of(Oid function)
{
	HeapTuple tuple;
	Form_pg_proc form;
	char volatility;

	if (function < FirstNormalObjectId)
		return is_reading_built_in(function) ? PROVOLATILE_STABLE : PROVOLATILE_IMMUTABLE;
	tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	if (!HeapTupleIsValid(tuple))
		return PROVOLATILE_IMMUTABLE;
	form = (Form_pg_proc) GETSTRUCT(tuple);
	if (form->prolang != ClanguageId && form->prolang != INTERNALlanguageId)
		volatility = form->provolatile;
	else
		volatility = is_in_tablefunc(tuple) ? PROVOLATILE_STABLE : PROVOLATILE_IMMUTABLE;
	ReleaseSysCache(tuple);
	return volatility;
}

bool
kluster_runs_given_query(Oid function)
{
	HeapTuple tuple;
	bool runs;

	if (function < FirstNormalObjectId)
		return is_reading_built_in(function);
	tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	if (!HeapTupleIsValid(tuple))
		return false;
	runs = is_in_tablefunc(tuple);
	ReleaseSysCache(tuple);
	return runs;
}

static bool
is_volatile(Oid function, void *context)
{
	return volatility_of(function) == PROVOLATILE_VOLATILE;
}

static bool
calls_volatile(Node *node, void *context)
{
	if (node == NULL)
		return false;
	if (check_functions_in_node(node, is_volatile, NULL))
		return true;
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, calls_volatile, NULL, 0);
	return expression_tree_walker(node, calls_volatile, NULL);
}

bool
kluster_calls_volatile(const PlannerInfo *root)
{
	while (root->parent_root != NULL)
		root = root->parent_root;
	return calls_volatile((Node *) root->parse, NULL);
}

void
kluster_count_call(Oid function)
{
	char volatility = volatility_of(function);

	counted.volatiles += volatility == PROVOLATILE_VOLATILE;
	if (volatility == PROVOLATILE_STABLE)
		last_stables[counted.stables++ % lengthof(last_stables)] = function;
}

static bool
count_function(Oid function, void *context)
{
	kluster_count_call(function);
	return false;
}

static bool
count_in_expression(Node *node, void *context)
{
	return node != NULL && (check_functions_in_node(node, count_function, NULL) ||
							expression_tree_walker(node, count_in_expression, NULL));
}

/* From the stored text, which costs less than reading the expressions for each statement. */
static void
count_in_checks(Relation table, bool only_stable)
{
	const TupleConstr *constraints = RelationGetDescr(table)->constr;

	for (int i = 0; constraints != NULL && i < constraints->num_check; i++)
		for (const char *at = constraints->check[i].ccbin; (at = strstr(at, "funcid ")) != NULL; at++)
		{
			Oid function = atooid(at + strlen("funcid "));

			if (!only_stable || volatility_of(function) == PROVOLATILE_STABLE)
				kluster_count_call(function);
		}
}

static bool
count_in_plan(PlanState *node, void *context)
{
	const ModifyTableState *change = (const ModifyTableState *) node;

	/* For an update only the STABLE ones count, which need the moment of the statement. */
	if (IsA(node, ModifyTableState) && change->operation != CMD_DELETE)
	{
		count_in_checks(change->rootResultRelInfo->ri_RelationDesc,
						change->operation != CMD_INSERT &&
							(change->mt_merge_subcommands & MERGE_INSERT) == 0);
		/* A partition can have checks of its own. */
		for (int i = 0; i < change->mt_nrels; i++)
			if (&change->resultRelInfo[i] != change->rootResultRelInfo)
				count_in_checks(change->resultRelInfo[i].ri_RelationDesc, true);
	}
	if (IsA(node, ValuesScanState))
		(void) count_in_expression((Node *) ((ValuesScan *) node->plan)->values_lists, NULL);
	return planstate_tree_walker(node, count_in_plan, NULL);
}

void
kluster_count_late_calls(PlanState *plan)
{
	(void) count_in_plan(plan, NULL);
}

KlusterCalls
kluster_calls_since(KlusterCalls before)
{
	KLUSTER_ASSERT(before.volatiles <= counted.volatiles && before.stables <= counted.stables);
	return (KlusterCalls){counted.volatiles - before.volatiles, counted.stables - before.stables,
						  counted.stables};
}

bool
kluster_last_stable_calls(KlusterCalls calls, List **functions)
{
	uint64 first = calls.last_stable - calls.stables;

	KLUSTER_ASSERT(calls.stables <= calls.last_stable && calls.last_stable <= counted.stables);
	*functions = NIL;
	if (counted.stables - first > lengthof(last_stables))
		return false;
	for (uint64 call = first; call < calls.last_stable; call++)
		*functions = list_append_unique_oid(*functions, last_stables[call % lengthof(last_stables)]);
	return true;
}
