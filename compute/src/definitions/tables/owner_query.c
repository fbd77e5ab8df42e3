/*
 * owner_query.c: queries on the rows of a table for its definition.
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/executor.h"
#include "executor/tstoreReceiver.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/planner.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/ruleutils.h"
#include "utils/snapmgr.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "base/relation_facts.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/tables/owner_query.h"

/* The restricted operation keeps functions from getting the former role back. An error ends it too. */
static void
continue_as(Oid role, int ended_context)
{
	Oid user;
	int context;

	GetUserIdAndSecContext(&user, &context);
	SetUserIdAndSecContext(role, (context & ~ended_context) | SECURITY_RESTRICTED_OPERATION);
}

/* Constraints may call functions of other users, which must not get the rights of a superuser. */
void
kluster_become_owner(Oid relid)
{
	if (superuser())
		continue_as(kluster_owner_of(relid), 0);
}

static bool
waive_privileges(Node *node, void *relid)
{
	ListCell *cell;

	if (node == NULL || !IsA(node, Query))
		return expression_tree_walker(node, waive_privileges, relid);
	foreach(cell, castNode(Query, node)->rtable)
		if (lfirst_node(RangeTblEntry, cell)->relid == *(Oid *) relid)
			kluster_name_unchecked(castNode(Query, node), lfirst(cell), *(Oid *) relid);
	return query_tree_walker(castNode(Query, node), waive_privileges, relid, 0);
}

static Query *
query_for_all_rows(Oid relid, const char *sql, Expr *filter)
{
	Query *query =
		linitial_node(Query, pg_analyze_and_rewrite_fixedparams(linitial_node(RawStmt, pg_parse_query(sql)),
																sql, NULL, 0, NULL));

	KLUSTER_ASSERT(query->commandType == CMD_SELECT);
	if (filter != NULL)
		query->jointree->quals = make_and_qual(query->jointree->quals, (Node *) copyObject(filter));
	(void) waive_privileges((Node *) query, &relid);
	return query;
}

static bool
run(PlannedStmt *plan, const char *sql, TupleTableSlot *row)
{
	Tuplestorestate *rows = tuplestore_begin_heap(false, false, work_mem);
	DestReceiver *receiver = CreateDestReceiver(DestTuplestore);
	QueryDesc *query =
		CreateQueryDesc(plan, sql, GetActiveSnapshot(), InvalidSnapshot, receiver, NULL, NULL, 0);
	TupleTableSlot *first;
	bool found;

	SetTuplestoreDestReceiverParams(receiver, rows, CurrentMemoryContext, false, NULL, NULL);
	ExecutorStart(query, 0);
	kluster_run_to_end(query);
	ExecutorFinish(query);
	first = MakeSingleTupleTableSlot(query->tupDesc, &TTSOpsMinimalTuple);
	found = tuplestore_gettupleslot(rows, true, false, first);
	if (found && row != NULL)
		ExecStoreHeapTuple(ExecCopySlotHeapTuple(first), row, true);
	ExecDropSingleTupleTableSlot(first);
	ExecutorEnd(query);
	FreeQueryDesc(query);
	tuplestore_end(rows);
	return found;
}

static void
set_for_now(const char *setting, const char *value)
{
	(void) set_config_option(setting, value, PGC_USERSET, PGC_S_SESSION, GUC_ACTION_SAVE, true, 0, false);
}

uint64
kluster_read_as_owner(Oid relid, KlusterQueryPurpose purpose, const char *sql, Expr *filter,
					  TupleTableSlot *row)
{
	int settings = NewGUCNestLevel();
	Query *query;
	bool found;
	Oid user;
	int context;

	KLUSTER_ASSERT(!kluster_replaying());
	/* With constraint exclusion, PostgreSQL would not search for rows that violate the new constraint. */
	set_for_now("constraint_exclusion", "off");
	/* The shards may not have the index columns yet that this statement has put into the catalogs. */
	set_for_now("enable_indexscan", "off");
	set_for_now("enable_bitmapscan", "off");
	CommandCounterIncrement();
	PushActiveSnapshot(GetTransactionSnapshot());
	GetUserIdAndSecContext(&user, &context);
	/* The analysis runs code of users only for a literal: the checks of the domains in its type. */
	if (strchr(sql, '\'') != NULL)
		kluster_become_owner(relid);
	if (purpose == KLUSTER_FOR_INDEX)
		continue_as(GetUserId(), 0);
	query = query_for_all_rows(relid, sql, filter);
	/* Only after the names are resolved, because the owner may lack the privileges for their schemas. */
	if (purpose == KLUSTER_FOR_INDEX)
		continue_as(kluster_owner_of(relid), SECURITY_NOFORCE_RLS);
	else
		kluster_become_owner(relid);
	/* Without the hook of the planner, which would add the policies of the table. The queries of functions still get theirs. */
	found = run(standard_planner(query, sql, 0, NULL), sql, row);
	SetUserIdAndSecContext(user, context);
	PopActiveSnapshot();
	AtEOXact_GUC(false, settings);
	return found ? 1 : 0;
}

char *
kluster_expression_text(Oid relid, Node *expression)
{
	int settings = NewGUCNestLevel();
	char *text;

	set_for_now("datestyle", "ISO");
	set_for_now("intervalstyle", "iso_8601");
	set_for_now("extra_float_digits", "3");
	text = deparse_expression(expression, deparse_context_for(get_rel_name(relid), relid), false, false);
	AtEOXact_GUC(true, settings);
	return text;
}
