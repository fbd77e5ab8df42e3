/*
 * proposal.c: stands between an upsert and the node that delivers its rows, and reads them ahead.
 */
#include "postgres.h"

#include "access/tupconvert.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "executor/execPartition.h"
#include "executor/executor.h"
#include "executor/nodeModifyTable.h"
#include "foreign/fdwapi.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "base/assertion.h"
#include "base/settings.h"
#include "read/calls.h"
#include "read/joins/effects.h"
#include "table/table_shape.h"
#include "write/arbiter.h"
#include "write/modify.h"
#include "write/proposal.h"

typedef struct Ahead
{
	dlist_node link;
	ModifyTableState *state;
	ExecProcNodeMtd next_row; /* the node's own function */
	KlusterCalls calls;		  /* at the start */
	bool has_ended;
	TupleTableSlot *kept;	  /* NULL: no row has come yet */
	TupleTableSlot *returned; /* of the node's kind, on which the expressions above it rely */
	TupleTableSlot *formed;
	MemoryContextCallback forget;

	MemoryContext context; /* of the batch */
	List *delivered;	   /* MinimalTuples */
	List *proposals;	   /* for all of them, except perhaps the last */
	int given;			   /* to PostgreSQL */
} Ahead;

/* Of all running statements. */
static dlist_head nodes = DLIST_STATIC_INIT(nodes);

static bool
can_prepare(const ResultRelInfo *target)
{
	const TriggerDesc *triggers = target->ri_TrigDesc;
	const KlusterModify *modify = target->ri_FdwState;

	return target->ri_FdwRoutine != NULL && target->ri_FdwRoutine->ExecForeignInsert == kluster_insert &&
		   (triggers == NULL || (!triggers->trig_insert_before_row && !triggers->trig_update_before_row)) &&
		   modify->searcher != NULL && modify->searcher->columns != NULL && !modify->has_global_arbiter &&
		   !OidIsValid(modify->whole_oid) && kluster_is_managed(RelationGetRelid(modify->relation));
}

/* Does what PostgreSQL will do again before it hands the row over. Returns NULL if that could have effects. */
static TupleTableSlot *
form_row(Ahead *ahead, TupleTableSlot *delivered, ResultRelInfo **target)
{
	ModifyTableState *state = ahead->state;
	EState *estate = state->ps.state;
	TupleTableSlot *row = ExecCopySlot(ahead->formed, delivered);
	const TupleConstr *constraints;

	*target = state->resultRelInfo;
	if (state->mt_partition_tuple_routing != NULL)
	{
		TupleConversionMap *map;

		*target = ExecFindPartition(state, *target, state->mt_partition_tuple_routing, row, estate);
		map = kluster_map_to_partition(*target, estate);
		if (map != NULL)
			row = execute_attr_map_slot(map->attrMap, row, (*target)->ri_PartitionTupleSlot);
	}
	/* PostgreSQL prepares the functions of constraints and partitions only when it needs them. */
	if (!can_prepare(*target) || kluster_calls_since(ahead->calls).volatiles > 0)
		return NULL;
	row->tts_tableOid = RelationGetRelid((*target)->ri_RelationDesc);
	constraints = RelationGetDescr((*target)->ri_RelationDesc)->constr;
	if (constraints != NULL && constraints->has_generated_stored)
		ExecComputeStoredGenerated(*target, estate, row, CMD_INSERT);
	return row;
}

/* False if the row must come after all earlier ones are done. */
static bool
propose(Ahead *ahead, TupleTableSlot *delivered)
{
	MemoryContext caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(ahead->state->ps.state));
	ResultRelInfo *target;
	TupleTableSlot *row = form_row(ahead, delivered, &target);

	if (row != NULL)
	{
		KlusterModify *modify = target->ri_FdwState;
		KlusterProposal *proposal = MemoryContextAllocZero(ahead->context, sizeof(KlusterProposal));
		bool has_key;

		kluster_check_new_row(modify, target, row);
		has_key = kluster_make_key(modify, modify->searcher, row);
		MemoryContextSwitchTo(ahead->context);
		proposal->modify = modify;
		proposal->batch = &ahead->proposals;
		proposal->position = list_length(ahead->proposals);
		proposal->row = ExecCopySlotHeapTuple(row);
		proposal->key = has_key ? pstrdup(modify->searcher->values.data) : NULL;
		ahead->proposals = lappend(ahead->proposals, proposal);
	}
	MemoryContextSwitchTo(caller);
	return row != NULL;
}

/* Returns the size of the row. */
static Size
keep(Ahead *ahead, TupleTableSlot *delivered)
{
	EState *estate = ahead->state->ps.state;
	MemoryContext caller = MemoryContextSwitchTo(estate->es_query_cxt);

	if (ahead->kept == NULL)
	{
		ahead->kept = ExecInitExtraTupleSlot(estate, delivered->tts_tupleDescriptor, &TTSOpsMinimalTuple);
		ahead->returned = ExecInitExtraTupleSlot(estate, delivered->tts_tupleDescriptor, delivered->tts_ops);
		ahead->formed =
			ExecInitExtraTupleSlot(estate, RelationGetDescr(ahead->state->resultRelInfo->ri_RelationDesc),
								   &TTSOpsVirtual);
	}
	MemoryContextSwitchTo(ahead->context);
	ahead->delivered = lappend(ahead->delivered, ExecCopySlotMinimalTuple(delivered));
	MemoryContextSwitchTo(caller);
	return ((MinimalTuple) llast(ahead->delivered))->t_len;
}

/* Each partition searches for itself. */
static void
search(Ahead *ahead)
{
	MemoryContext caller = MemoryContextSwitchTo(ahead->context);
	List *searched = NIL;
	ListCell *first;
	ListCell *cell;

	foreach(first, ahead->proposals)
	{
		KlusterModify *modify = ((KlusterProposal *) lfirst(first))->modify;
		List *own = NIL;

		if (list_member_ptr(searched, modify))
			continue;
		searched = lappend(searched, modify);
		for_each_from(cell, ahead->proposals,
					  foreach_current_index(first)) if (((KlusterProposal *) lfirst(cell))->modify == modify)
			own = lappend(own, lfirst(cell));
		if (list_length(own) > 1)
			kluster_search_proposals(modify, own);
	}
	MemoryContextSwitchTo(caller);
}

static void
read_batch(Ahead *ahead)
{
	Size bytes = 0;
	bool goes_on = true;

	MemoryContextReset(ahead->context);
	ahead->delivered = ahead->proposals = NIL;
	ahead->given = 0;
	while (goes_on && list_length(ahead->delivered) < kluster_batch_size && bytes < KLUSTER_STATEMENT_BYTES)
	{
		TupleTableSlot *row = ahead->next_row(outerPlanState(ahead->state));

		ahead->has_ended = TupIsNull(row);
		if (ahead->has_ended)
			break;
		bytes += keep(ahead, row);
		goes_on = propose(ahead, row);
		ResetPerTupleExprContext(ahead->state->ps.state);
		CHECK_FOR_INTERRUPTS();
	}
	search(ahead);
}

static TupleTableSlot *
next_proposed_row(PlanState *node)
{
	Ahead *ahead = NULL;
	dlist_iter at;

	dlist_foreach(at, &nodes) if (outerPlanState(dlist_container(Ahead, link, at.cur)->state) == node) ahead =
		dlist_container(Ahead, link, at.cur);
	KLUSTER_ASSERT(ahead != NULL);
	if (ahead->given == list_length(ahead->delivered) && !ahead->has_ended)
		read_batch(ahead);
	if (ahead->given == list_length(ahead->delivered))
		return NULL;
	if (ahead->given < list_length(ahead->proposals))
	{
		KlusterProposal *proposal = list_nth(ahead->proposals, ahead->given);

		KLUSTER_ASSERT(proposal->modify->proposal == NULL);
		proposal->modify->proposal = proposal;
	}
	ExecStoreMinimalTuple(list_nth(ahead->delivered, ahead->given++), ahead->kept, false);
	return ExecCopySlot(ahead->returned, ahead->kept);
}

static void
forget(void *argument)
{
	dlist_delete(&((Ahead *) argument)->link);
}

/* Without RETURNING, DO NOTHING needs only the number of stored rows, which a batch of insert.c gives. */
bool
kluster_has_proposals(const ModifyTable *plan)
{
	const Plan *below = outerPlan(plan);

	return (plan->onConflictAction == ONCONFLICT_UPDATE ||
			(plan->onConflictAction == ONCONFLICT_NOTHING && plan->returningLists != NIL)) &&
		   kluster_batch_size > 1 && !(IsA(below, Result) && outerPlan(below) == NULL);
}

/* By their kind, because the extension replaces the functions for sequences. */
static bool
is_for_sequence(Oid function, void *context)
{
	return func_volatile(function) == PROVOLATILE_VOLATILE && get_func_rettype(function) == INT8OID;
}

static bool
uses_sequence(Node *node, void *context)
{
	return node != NULL && (check_functions_in_node(node, is_for_sequence, NULL) ||
							expression_tree_walker(node, uses_sequence, NULL));
}

/* Could SET or RETURNING tell that later rows have taken their values of a sequence? */
static bool
notices_sequence(const ModifyTableState *state)
{
	const ModifyTable *plan = (ModifyTable *) state->ps.plan;

	return uses_sequence((Node *) list_make3(plan->onConflictSet, plan->onConflictWhere,
											 plan->returningLists),
						 NULL) &&
		   kluster_node_effects(outerPlanState(state)).is_volatile;
}

static bool
is_worthwhile(const ModifyTableState *state)
{
	const Plan *below = outerPlan(state->ps.plan);
	const EState *estate = state->ps.state;
	bool is_alone =
		!estate->es_plannedstmt->hasModifyingCTE ||
		(estate->es_plannedstmt->commandType == CMD_SELECT && list_length(estate->es_auxmodifytables) == 1);

	return kluster_has_proposals((ModifyTable *) state->ps.plan) && is_alone && !notices_sequence(state) &&
		   list_length(below->targetlist) == RelationGetDescr(state->resultRelInfo->ri_RelationDesc)->natts &&
		   (state->mt_partition_tuple_routing != NULL || can_prepare(state->resultRelInfo));
}

void
kluster_read_proposals_ahead(ModifyTableState *state)
{
	MemoryContext context = state->ps.state->es_query_cxt;
	Ahead *ahead;

	if (!is_worthwhile(state))
		return;
	ahead = MemoryContextAlloc(context, sizeof(Ahead));
	*ahead = (Ahead){.state = state,
					 .next_row = outerPlanState(state)->ExecProcNodeReal,
					 .calls = kluster_calls_since((KlusterCalls){0}),
					 .forget = {forget, ahead},
					 .context = AllocSetContextCreate(context, "kluster proposals", ALLOCSET_DEFAULT_SIZES)};
	dlist_push_tail(&nodes, &ahead->link);
	MemoryContextRegisterResetCallback(context, &ahead->forget);
	ExecSetExecProcNode(outerPlanState(state), next_proposed_row);
}
