/*
 * attempt.c: lets a statement go on after the error of a value.
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/executor.h"
#include "nodes/nodeFuncs.h"

#include "base/caught.h"
#include "read/expressions/attempt.h"
#include "read/own_changes.h"
#include "read/scan.h"

/* Stands between a subquery and its plan. A plan cannot go on after an error, so whoever needs its value again gets the same error. */
typedef struct Subquery
{
	PlanState proxy; /* first */
	SubPlanState call;
	PlanState *plan;
	bool is_running;
	ErrorData *error;
} Subquery;

typedef struct Attempt
{
	ExprContext *context;
	List *subqueries; /* that have no value yet */
} Attempt;

static TupleTableSlot *
next_row(PlanState *proxy)
{
	Subquery *subquery = (Subquery *) proxy;
	TupleTableSlot *row;

	if (subquery->error != NULL)
		ReThrowError(subquery->error);
	subquery->is_running = true;
	row = ExecProcNode(subquery->plan);
	subquery->is_running = !TupIsNull(row) && subquery->call.subplan->subLinkType != EXISTS_SUBLINK;
	return row;
}

static void
await_value(Subquery *subquery)
{
	ListCell *cell;

	foreach(cell, subquery->call.subplan->setParam)
		subquery->plan->state->es_param_exec_vals[lfirst_int(cell)].execPlan = &subquery->call;
}

static Subquery *
watch(const SubPlanState *call)
{
	Subquery *subquery;

	if (call->planstate->ExecProcNode == next_row)
		return (Subquery *) call->planstate;
	subquery = MemoryContextAlloc(call->planstate->state->es_query_cxt, sizeof(Subquery));
	*subquery = (Subquery){.proxy = {.state = call->planstate->state, .ExecProcNode = next_row},
						   .call = *call,
						   .plan = call->planstate};
	subquery->call.planstate = &subquery->proxy;
	await_value(subquery);
	return subquery;
}

/* Returns true if one of them would have to run again for other outer rows. */
static bool
watch_subqueries(Node *node, void *context)
{
	Attempt *attempt = context;
	const SubPlanState *call;

	if (node == NULL)
		return false;
	if (!IsA(node, Param) || ((Param *) node)->paramkind != PARAM_EXEC)
		return expression_tree_walker(node, watch_subqueries, attempt);
	call = attempt->context->ecxt_param_exec_vals[((Param *) node)->paramid].execPlan;
	if (call == NULL)
		return false;
	if (call->planstate->ExecProcNode != next_row && !bms_is_empty(call->planstate->plan->extParam))
		return true;
	attempt->subqueries = lappend(attempt->subqueries, watch(call));
	return false;
}

static bool
abandon(PlanState *node, void *context)
{
	if (kluster_scan_in(node) != NULL)
		kluster_abandon_scan(kluster_scan_in(node));
	/* EXPLAIN ANALYZE refuses a node whose clock runs. */
	if (node->instrument != NULL)
		INSTR_TIME_SET_ZERO(node->instrument->starttime);
	return planstate_tree_walker(node, abandon, NULL);
}

/* Call it while the error is being handled. */
static void
blame_subqueries(const Attempt *attempt)
{
	MemoryContext caller = MemoryContextSwitchTo(attempt->context->ecxt_per_query_memory);
	ListCell *cell;

	foreach(cell, attempt->subqueries)
	{
		Subquery *subquery = lfirst(cell);

		if (!subquery->is_running)
			continue;
		subquery->is_running = false;
		subquery->error = CopyErrorData();
		await_value(subquery);
		(void) abandon(subquery->plan, NULL);
	}
	MemoryContextSwitchTo(caller);
}

/* Is the error about the value, and not about the session or a server? Users' code can raise any SQLSTATE. */
static bool
can_wait(int code, bool is_rolled_back)
{
	switch (ERRCODE_TO_CATEGORY(code))
	{
		case ERRCODE_CARDINALITY_VIOLATION:
		case ERRCODE_DATA_EXCEPTION:
		case ERRCODE_SYNTAX_ERROR_OR_ACCESS_RULE_VIOLATION:
			return true;
		case ERRCODE_CONNECTION_EXCEPTION:
		case ERRCODE_TRANSACTION_ROLLBACK:
		case ERRCODE_INSUFFICIENT_RESOURCES:
		case ERRCODE_OPERATOR_INTERVENTION:
		case ERRCODE_SYSTEM_ERROR:
		case ERRCODE_INTERNAL_ERROR:
			return false;
		default:
			return is_rolled_back;
	}
}

/* A query in it would send the changes that wait, which a STABLE function must not see. */
static bool
may_begin_subtransaction(const EState *estate)
{
	bool is_before_first_change = estate->es_plannedstmt->commandType != CMD_SELECT &&
								  estate->es_plannedstmt->canSetTag &&
								  !estate->es_plannedstmt->hasModifyingCTE && estate->es_processed == 0;

	return !IsInParallelMode() && (is_before_first_change || !kluster_is_changing_rows());
}

/* With another user or level of settings, the error has left a function or another query, which only a rollback ends. */
static bool
is_back_in(KlusterSurroundings before)
{
	KlusterSurroundings now = kluster_surroundings();

	return now.user == before.user && now.context == before.context && now.level == before.level;
}

ErrorData *
kluster_attempt_value(ExprState *state, ExprContext *context, KlusterRisk risk, NullableDatum *value)
{
	Attempt attempt = {context};
	MemoryContext memory = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	ScanDirection direction = context->ecxt_estate->es_direction;
	uint32 held = InterruptHoldoffCount;
	volatile bool has_subtransaction =
		risk == KLUSTER_ERROR_IN_CODE && may_begin_subtransaction(context->ecxt_estate);
	ErrorData *volatile error = NULL;
	volatile KlusterSurroundings before;

	if ((risk != KLUSTER_CLEAN_ERROR && !has_subtransaction) ||
		watch_subqueries((Node *) state->expr, &attempt))
	{
		value->value = ExecEvalExpr(state, context, &value->isnull);
		return NULL;
	}
	before = kluster_surroundings();
	if (has_subtransaction)
		BeginInternalSubTransaction(NULL);
	MemoryContextSwitchTo(memory);
	PG_TRY();
	{
		value->value = ExecEvalExpr(state, context, &value->isnull);
		if (has_subtransaction)
			ReleaseCurrentSubTransaction();
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(memory);
		error = CopyErrorData();
		blame_subqueries(&attempt);
		kluster_dismiss_error(held);
		if (has_subtransaction)
			RollbackAndReleaseCurrentSubTransaction();
		*value = (NullableDatum){.isnull = true};
	}
	PG_END_TRY();
	MemoryContextSwitchTo(memory);
	CurrentResourceOwner = owner;
	context->ecxt_estate->es_direction = direction;
	if (error != NULL && (!can_wait(error->sqlerrcode, has_subtransaction) || !is_back_in(before)))
		ReThrowError(error);
	return error;
}
