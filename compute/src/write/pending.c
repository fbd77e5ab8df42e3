/*
 * pending.c: sends the pending changes of a statement before an inner statement can miss them.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_class.h"
#include "executor/executor.h"
#include "foreign/fdwapi.h"
#include "lib/ilist.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "base/assertion.h"
#include "constraints/after_trigger.h"
#include "read/read_ahead.h"
#include "read/scan.h"
#include "remote/connections/level.h"
#include "remote/transactions/failed_queries.h"
#include "write/changed_rows.h"
#include "write/sending/deferral.h"
#include "write/drawn_values.h"
#include "write/modify.h"
#include "write/modify_state.h"
#include "write/pending.h"
#include "write/proposal.h"
#include "write/recheck.h"

/* A running statement that changes rows. */
typedef struct Writer
{
	dlist_node link;
	EState *estate;
	int level;		 /* of its subtransaction */
	bool is_sending; /* sending can run queries itself */
	bool may_batch;
	bool calls_stable;	/* functions, which must not see its changes */
	ErrorData *failure; /* of changes that were sent for an inner statement */
	MemoryContextCallback forget;
} Writer;

/* Outer statements come first. */
static dlist_head writers = DLIST_STATIC_INIT(writers);

static Writer *
find(const EState *estate)
{
	dlist_iter at;

	dlist_foreach(at, &writers)
	{
		Writer *writer = dlist_container(Writer, link, at.cur);

		if (writer->estate == estate)
			return writer;
	}
	return NULL;
}

static void
forget(void *argument)
{
	dlist_delete(&((Writer *) argument)->link);
}

static Writer *
add_writer(EState *estate, bool may_batch)
{
	Writer *writer = MemoryContextAlloc(estate->es_query_cxt, sizeof(Writer));

	KLUSTER_ASSERT(find(estate) == NULL);
	*writer = (Writer){.estate = estate,
					   .level = GetCurrentTransactionNestLevel(),
					   .may_batch = may_batch,
					   .forget = {forget, writer}};
	dlist_push_tail(&writers, &writer->link);
	MemoryContextRegisterResetCallback(estate->es_query_cxt, &writer->forget);
	return writer;
}

void
kluster_send_pending(EState *estate)
{
	kluster_send_collected(estate);
	kluster_send_deferred(estate);
}

/* The changes belong to the writer's subtransaction: an inner one must neither roll them back nor hide their error. */
static void
send_for_inner(Writer *writer)
{
	MemoryContext caller = CurrentMemoryContext;
	int before = kluster_write_at_level(Min(writer->level, GetCurrentTransactionNestLevel()));

	writer->is_sending = true;
	PG_TRY();
	{
		kluster_send_pending(writer->estate);
		kluster_await_rows(writer->estate);
	}
	PG_CATCH();
	{
		(void) kluster_write_at_level(before);
		MemoryContextSwitchTo(writer->estate->es_query_cxt);
		writer->failure = CopyErrorData();
		MemoryContextSwitchTo(caller);
		PG_RE_THROW();
	}
	PG_END_TRY();
	(void) kluster_write_at_level(before);
	writer->is_sending = false;
}

static bool
names_table(const PlannedStmt *statement, Oid relid)
{
	ListCell *cell;

	foreach(cell, statement->rtable)
		if (lfirst_node(RangeTblEntry, cell)->rtekind == RTE_RELATION &&
			lfirst_node(RangeTblEntry, cell)->relid == relid)
			return true;
	return false;
}

static bool
reads_changed_table(const PlannedStmt *inner, const List *targets)
{
	const ListCell *cell;

	foreach(cell, targets)
	{
		Oid relid = RelationGetRelid(((ResultRelInfo *) lfirst(cell))->ri_RelationDesc);

		if (names_table(inner, relid))
			return true;
	}
	return false;
}

/* `inner`: NULL for COPY. */
static bool
could_notice(const PlannedStmt *inner, const Writer *writer)
{
	const EState *outer = writer->estate;

	return inner == NULL || inner->commandType != CMD_SELECT || inner->hasModifyingCTE ||
		   outer->es_plannedstmt == NULL || outer->es_plannedstmt->hasModifyingCTE ||
		   reads_changed_table(inner, outer->es_opened_result_relations) ||
		   reads_changed_table(inner, outer->es_tuple_routing_result_relations);
}

/*
 * `command`: the inner statement sees the changes of earlier commands; a STABLE function has the command of its caller.
 * In a subtransaction it gets the changes nevertheless, because they cannot be sent once the shard has its savepoint.
 */
static void
send_outer_changes(CommandId command, const PlannedStmt *inner)
{
	dlist_iter at;

	dlist_foreach(at, &writers)
	{
		Writer *writer = dlist_container(Writer, link, at.cur);

		if (!writer->is_sending &&
			((command > writer->estate->es_output_cid && could_notice(inner, writer)) ||
			 writer->level < GetCurrentTransactionNestLevel()))
			send_for_inner(writer);
	}
}

void
kluster_begin_copy(EState *estate)
{
	if (find(estate) != NULL)
		return;
	kluster_watch_query(estate, CurrentResourceOwner);
	send_outer_changes(InvalidCommandId, NULL);
	/* COPY leaves it unset. */
	estate->es_output_cid = GetActiveSnapshot()->curcid;
	(void) add_writer(estate, true);
}

bool
kluster_may_batch(EState *estate)
{
	const Writer *writer = find(estate);

	return writer == NULL || writer->may_batch;
}

void
kluster_check_pending(EState *estate)
{
	const Writer *writer = find(estate);

	if (writer != NULL && writer->failure != NULL)
		ReThrowError(writer->failure);
}

static bool
uses_shards(const PlannedStmt *statement)
{
	ListCell *cell;

	foreach(cell, statement->rtable)
	{
		const RangeTblEntry *table = lfirst(cell);

		if (table->rtekind == RTE_RELATION &&
			(table->relkind == RELKIND_FOREIGN_TABLE || table->relkind == RELKIND_PARTITIONED_TABLE))
			return true;
	}
	return false;
}

static void
end_batches(EState *estate)
{
	ListCell *cell;

	foreach(cell, estate->es_opened_result_relations)
		((ResultRelInfo *) lfirst(cell))->ri_BatchSize = 1;
}

static int
count_checks(const ResultRelInfo *target)
{
	const TupleConstr *constraints = RelationGetDescr(target->ri_RelationDesc)->constr;

	return constraints == NULL ? 0 : constraints->num_check;
}

/* Stores the rows that PostgreSQL has kept for a batch. They have no triggers and no RETURNING. */
static void
end_batch(ModifyTableState *state, ResultRelInfo *target)
{
	int count = target->ri_NumSlots;

	if (target->ri_FdwRoutine == NULL || target->ri_FdwRoutine->ExecForeignInsert != kluster_insert)
		return;
	target->ri_BatchSize = 1;
	target->ri_NumSlots = 0;
	if (count > 0)
		(void) kluster_insert_batch(state->ps.state, target, target->ri_Slots, target->ri_PlanSlots, &count);
	if (state->canSetTag)
		state->ps.state->es_processed += count;
}

void
kluster_note_partition(ModifyTableState *state, ResultRelInfo *partition)
{
	Writer *writer = find(state->ps.state);
	KlusterCalls calls = kluster_calls_since((KlusterCalls){0});
	ListCell *cell;

	if (writer == NULL || state->ps.plan == NULL ||
		count_checks(partition) == count_checks(partition->ri_RootResultRelInfo))
		return;
	for (int i = 0; i < count_checks(partition); i++)
		(void) ExecPrepareExpr(stringToNode(
								   RelationGetDescr(partition->ri_RelationDesc)->constr->check[i].ccbin),
							   writer->estate);
	calls = kluster_calls_since(calls);
	writer->calls_stable |= calls.stables > 0;
	if (calls.volatiles == 0 || !writer->may_batch)
		return;
	writer->may_batch = false;
	foreach(cell, writer->estate->es_tuple_routing_result_relations)
		end_batch(state, lfirst(cell));
}

void
kluster_send_before_query(const QueryDesc *query)
{
	if (!dlist_is_empty(&writers) && uses_shards(query->plannedstmt))
		send_outer_changes(query->snapshot->curcid, query->plannedstmt);
}

/* Could something need the changes of the node before the statement ends? */
static bool
may_send_early(const ModifyTableState *node)
{
	if (((ModifyTable *) node->ps.plan)->onConflictAction != ONCONFLICT_NONE ||
		node->ps.state->es_plannedstmt->hasModifyingCTE || node->rootResultRelInfo->ri_TrigDesc != NULL)
		return true;
	for (int i = 0; i < node->mt_nrels; i++)
		if (node->resultRelInfo[i].ri_TrigDesc != NULL)
			return true;
	return false;
}

/* The filter comes last, because it must look at a row when its turn has come, not when it is read. */
static void
prepare_part(PlanState *node, KlusterCalls calls)
{
	if (!IsA(node, ModifyTableState))
		return;
	if (calls.volatiles == 0 && may_send_early((ModifyTableState *) node) &&
		(calls.stables > 0 || kluster_has_repeated_scan(outerPlanState(node))) &&
		!kluster_shares_sequence_with_triggers((ModifyTableState *) node))
		kluster_read_ahead_with_draws(outerPlanState(node));
	/* It has steps of its own (merge/matched_rows.h). */
	if (((ModifyTableState *) node)->operation == CMD_MERGE)
		return;
	kluster_link_direct((ModifyTableState *) node);
	kluster_lock_before_change((ModifyTableState *) node, calls);
	kluster_skip_changed_rows((ModifyTableState *) node);
	if (calls.volatiles == 0)
		kluster_read_proposals_ahead((ModifyTableState *) node);
}

static bool
needs_changing_part(PlanState *node, void *context)
{
	return IsA(node, ModifyTableState) ||
		   (IsA(node, CteScanState) && needs_changing_part(((CteScanState *) node)->cteplanstate, NULL)) ||
		   planstate_tree_walker(node, needs_changing_part, NULL);
}

/*
 * Reads those parts of the main query that run once and do not depend on its changing WITH queries. The usual one looks
 * up the rows that an ON CONFLICT DO NOTHING has skipped.
 */
static void
read_independent_parts(PlanState *node)
{
	check_stack_depth();
	if (node == NULL || IsA(node, ModifyTableState) || !kluster_has_repeated_scan(node))
		return;
	if (!needs_changing_part(node, NULL) && bms_is_empty(node->plan->extParam) && !node->async_capable)
		kluster_read_ahead(node);
	else if (IsA(node, AppendState))
		for (int i = 0; i < ((AppendState *) node)->as_nplans; i++)
			read_independent_parts(((AppendState *) node)->appendplans[i]);
	else if (IsA(node, SubqueryScanState))
		read_independent_parts(((SubqueryScanState *) node)->subplan);
	else
	{
		read_independent_parts(outerPlanState(node));
		if (IsA(node, HashJoinState))
			read_independent_parts(outerPlanState(innerPlanState(node)));
	}
}

static bool
has_conflict_part(const EState *estate)
{
	ListCell *cell;

	foreach(cell, estate->es_auxmodifytables)
		if (((ModifyTable *) ((PlanState *) lfirst(cell))->plan)->onConflictAction != ONCONFLICT_NONE)
			return true;
	return false;
}

void
kluster_start_writer(QueryDesc *query, KlusterCalls calls)
{
	bool has_parts = query->plannedstmt->hasModifyingCTE;
	Writer *writer;
	ListCell *cell;

	if (query->operation == CMD_SELECT && !has_parts)
		return;
	writer = add_writer(query->estate, !has_parts && calls.volatiles == 0);
	writer->calls_stable = calls.stables > 0;
	kluster_take_local_triggers(query->estate);
	if (!writer->may_batch)
		end_batches(query->estate);
	if (!uses_shards(query->plannedstmt))
		return;
	prepare_part(query->planstate, calls);
	/* The main part of a rule's action is in this list too. */
	foreach(cell, query->estate->es_auxmodifytables)
		if (lfirst(cell) != query->planstate)
			prepare_part(lfirst(cell), calls);
	if (calls.volatiles == 0 && has_conflict_part(query->estate))
		read_independent_parts(query->planstate);
}

bool
kluster_must_defer(EState *estate, Oid relid)
{
	const Writer *writer = find(estate);

	return kluster_start_scans(estate, relid) || (writer != NULL && writer->calls_stable);
}
