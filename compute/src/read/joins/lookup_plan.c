/*
 * lookup_plan.c: walks the nodes of a query from the top, to find for each scan the rows that its parameters come from.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "tcop/pquery.h"

#include "read/cursor.h"
#include "read/joins/effects.h"
#include "read/joins/lookup_choice.h"

static void walk(PlanState *node, KlusterConsumer use);

/* For a child whose rows the node does not just pass on. */
static KlusterConsumer
below(KlusterConsumer use, KlusterDemand demand)
{
	return (KlusterConsumer){.findings = use.findings,
							 .loop = use.loop,
							 .demand = demand,
							 .prunings = use.prunings,
							 .partitions = use.partitions};
}

static bool
has_other_column(Node *node, void *context)
{
	if (node != NULL && IsA(node, Var))
		return ((Var *) node)->varno != OUTER_VAR;
	return expression_tree_walker(node, has_other_column, context);
}

static bool
has_system_column(Node *node, void *context)
{
	if (node != NULL && IsA(node, Var))
		return ((Var *) node)->varattno < 0;
	return expression_tree_walker(node, has_system_column, context);
}

/* Does it check its filter and compute its columns as the last steps for a row, from nothing but its inputs? */
static bool
projects_last(PlanState *node)
{
	switch (nodeTag(node))
	{
		case T_ForeignScanState:
			return kluster_scan_in(node) != NULL && !kluster_scan_in(node)->shows_version;
		case T_SeqScanState:
		case T_IndexScanState:
		case T_BitmapHeapScanState:
			return !has_system_column((Node *) list_make2(node->plan->targetlist, node->plan->qual), NULL);
		case T_ResultState:
			return outerPlanState(node) != NULL && node->qual == NULL;
		case T_IndexOnlyScanState:
		case T_FunctionScanState:
		case T_TableFuncScanState:
		case T_ValuesScanState:
		case T_CteScanState:
		case T_WorkTableScanState:
		case T_NamedTuplestoreScanState:
		case T_SubqueryScanState:
		case T_NestLoopState:
		case T_HashJoinState:
		case T_MergeJoinState:
			return true;
		default:
			return false;
	}
}

static bool
has_correlated_subquery(List *expressions)
{
	ListCell *cell;

	foreach(cell, kluster_subqueries_in(expressions))
		if (lfirst_node(SubPlan, cell)->parParam != NIL)
			return true;
	return false;
}

static KlusterLoop *
subquery_loop(PlanState *node, SubPlan *subquery, const KlusterConsumer *use)
{
	KlusterLoop *loop = palloc(sizeof(KlusterLoop));
	Plan *plan = node->plan;

	*loop = (KlusterLoop){
		.outer = use->loop,
		.node = node,
		.parameters = subquery->parParam,
		.values = subquery->args,
		.demand = use->demand,
	};
	if (projects_last(node) && !use->goes_back &&
		list_member_ptr(kluster_subqueries_in(list_make2(plan->targetlist, kluster_filter_of(node))),
						subquery))
	{
		loop->rows = node;
		loop->kind = has_correlated_subquery(kluster_filter_of(node)) ? KLUSTER_BEFORE_FILTER
																	  : KLUSTER_BEFORE_PROJECTION;
	}
	else if ((IsA(plan, Agg) || IsA(plan, Group) || IsA(plan, ProjectSet) || IsA(plan, NestLoop) ||
			  IsA(plan, HashJoin) || IsA(plan, Hash) || IsA(plan, MergeJoin)) &&
			 !has_other_column((Node *) subquery->args, NULL))
	{
		loop->rows = outerPlanState(node);
		loop->demand.is_partial &= !kluster_reads_all_first(node);
	}
	return loop;
}

static void
walk_subqueries(PlanState *node, List *subqueries, const KlusterConsumer *use)
{
	ListCell *cell;

	foreach(cell, subqueries)
	{
		SubPlanState *state = lfirst(cell);
		SubPlan *subquery = state->subplan;
		SubLinkType type = subquery->subLinkType;
		bool ends_early = type == EXISTS_SUBLINK || type == ANY_SUBLINK || type == ALL_SUBLINK;
		KlusterConsumer inner =
			below(*use, (KlusterDemand){.is_partial = ends_early && !subquery->useHashTable});

		if (type == CTE_SUBLINK)
			continue;
		inner.uses_first_row = type == EXISTS_SUBLINK;
		inner.partitions = NULL;
		if (subquery->parParam != NIL)
			inner.loop = subquery_loop(node, subquery, use);
		walk(state->planstate, inner);
	}
}

static void
walk_nested_loop(PlanState *node, KlusterConsumer use)
{
	NestLoop *plan = (NestLoop *) node->plan;
	bool needs_one_match = plan->join.jointype == JOIN_SEMI || plan->join.jointype == JOIN_ANTI;
	KlusterConsumer inner = below(use, needs_one_match ? (KlusterDemand){.is_partial = true} : use.demand);
	ListCell *cell;

	walk(outerPlanState(node), below(use, use.demand));
	inner.loop = palloc(sizeof(KlusterLoop));
	*inner.loop =
		(KlusterLoop){.outer = use.loop, .node = node, .rows = outerPlanState(node), .demand = use.demand};
	foreach(cell, plan->nestParams)
	{
		inner.loop->parameters =
			lappend_int(inner.loop->parameters, lfirst_node(NestLoopParam, cell)->paramno);
		inner.loop->values = lappend(inner.loop->values, lfirst_node(NestLoopParam, cell)->paramval);
	}
	inner.is_certain = true;
	inner.partitions = NULL;
	inner.uses_first_row = needs_one_match && plan->join.joinqual == NIL && !plan->join.inner_unique;
	walk(innerPlanState(node), inner);
}

static void
walk_limit(LimitState *node, KlusterConsumer use)
{
	Limit *plan = (Limit *) node->ps.plan;
	KlusterConsumer inner = below(use, use.demand);

	inner.goes_back = use.goes_back;
	if (plan->limitCount != NULL)
		inner.demand = (KlusterDemand){.is_partial = true, .limit = node};
	if (plan->limitOption == LIMIT_OPTION_COUNT &&
		!kluster_expression_effects((Node *) list_make2(plan->limitCount, plan->limitOffset)).is_volatile &&
		kluster_parameters_in((Node *) list_make2(plan->limitCount, plan->limitOffset)) == NULL)
		inner.bound = node;
	walk(outerPlanState(node), inner);
}

static void
walk_partitions(PlanState **children, int count, PartitionPruneState *state, KlusterConsumer use)
{
	if (use.partitions == NULL)
		use.partitions = palloc0(sizeof(KlusterPartitions));
	for (int i = 0; i < count; i++)
	{
		KlusterConsumer inner = use;

		if (state != NULL && state->do_exec_prune)
		{
			KlusterPruning *pruning = palloc(sizeof(KlusterPruning));

			*pruning = (KlusterPruning){state, i};
			inner.prunings = lappend(list_copy(use.prunings), pruning);
		}
		walk(children[i], inner);
	}
}

/* The scans of a WITH query run once for all who read it. The first of these tells whether all rows are needed. */
static void
walk_with_query(PlanState *node, KlusterConsumer use)
{
	if (list_member_ptr(use.findings->visited, node))
		return;
	use.findings->visited = lappend(use.findings->visited, node);
	use.prunings = NIL;
	use.partitions = NULL;
	walk(node, below(use, use.demand));
}

/* For the child of a node that returns a row for each one that passes its filter. */
static KlusterConsumer
passed_on(const PlanState *node, KlusterConsumer use)
{
	KlusterConsumer inner = node->qual == NULL ? use : below(use, use.demand);

	inner.goes_back = use.goes_back;
	inner.is_certain =
		use.is_certain && !(IsA(node, ResultState) && ((ResultState *) node)->resconstantqual != NULL);
	return inner;
}

static void
walk_other(PlanState *node, KlusterConsumer use)
{
	KlusterConsumer inner = below(use, kluster_reads_all_first(node) ? (KlusterDemand){0} : use.demand);

	if (IsA(node, WindowAggState) && ((WindowAgg *) node->plan)->runCondition != NIL)
		inner.demand.is_partial = true;
	inner.goes_back = IsA(node, LockRowsState) && use.goes_back;
	inner.is_certain = IsA(node, MemoizeState) && use.is_certain;
	walk(outerPlanState(node), inner);
	inner.goes_back = IsA(node, MergeJoinState);
	walk(innerPlanState(node), inner);
}

static void
walk(PlanState *node, KlusterConsumer use)
{
	if (node == NULL)
		return;
	check_stack_depth();
	walk_subqueries(node, node->initPlan, &use);
	walk_subqueries(node, node->subPlan, &use);
	if (kluster_scan_in(node) != NULL)
		kluster_choose_lookups(kluster_scan_in(node), &use);
	else if (IsA(node, NestLoopState))
		walk_nested_loop(node, use);
	else if (IsA(node, LimitState))
		walk_limit((LimitState *) node, use);
	else if (IsA(node, AppendState))
		walk_partitions(((AppendState *) node)->appendplans, ((AppendState *) node)->as_nplans,
						((AppendState *) node)->as_prune_state, use);
	else if (IsA(node, MergeAppendState))
		walk_partitions(((MergeAppendState *) node)->mergeplans, ((MergeAppendState *) node)->ms_nplans,
						((MergeAppendState *) node)->ms_prune_state, use);
	else if (IsA(node, CteScanState))
		walk_with_query(((CteScanState *) node)->cteplanstate, use);
	else if (IsA(node, SubqueryScanState))
		walk(((SubqueryScanState *) node)->subplan, passed_on(node, use));
	else if (IsA(node, ResultState))
		walk(outerPlanState(node), passed_on(node, use));
	else
		walk_other(node, use);
}

static void
make_buffers(const KlusterFindings *findings, bool of_result_rows)
{
	ListCell *cell;

	foreach(cell, findings->wishes)
	{
		const KlusterWish *wish = lfirst(cell);
		const KlusterLoop *loop = wish->loop;

		if ((loop->kind == KLUSTER_RESULT_ROWS) == of_result_rows)
			wish->source->buffer = kluster_buffer_rows(loop->rows, loop->kind, loop->demand);
	}
}

static bool
has_repeated_scan(EState *estate)
{
	ListCell *cell;

	foreach(cell, kluster_scans_of(estate))
		if (((KlusterScan *) lfirst(cell))->repeats)
			return true;
	return false;
}

/* EXECUTE has a hidden portal, which it reads to its end. */
static bool
is_cursor(void)
{
	return kluster_opens_cursor() && ActivePortal->visible;
}

/* A function may take only the first row of its query. */
bool
kluster_may_stop_early(const QueryDesc *query)
{
	return is_cursor() || query->dest->mydest == DestSPI || query->dest->mydest == DestSQLFunction;
}

void
kluster_start_lookups(QueryDesc *query, int flags)
{
	EState *estate = query->estate;
	KlusterFindings findings = {.is_cursor = is_cursor()};
	KlusterConsumer use = {.findings = &findings, .goes_back = (flags & EXEC_FLAG_BACKWARD) != 0};
	MemoryContext caller;
	ListCell *cell;

	if (list_length(query->plannedstmt->rtable) < 2 || !has_repeated_scan(estate) ||
		kluster_lookup_batch_size() == 1)
		return;
	caller = MemoryContextSwitchTo(estate->es_query_cxt);
	use.demand.is_partial = kluster_may_stop_early(query);
	foreach(cell, estate->es_auxmodifytables)
		if (lfirst(cell) != query->planstate)
			walk_with_query(lfirst(cell), use);
	walk(query->planstate, use);
	make_buffers(&findings, false);
	make_buffers(&findings, true);
	foreach(cell, findings.scans)
		((KlusterScan *) lfirst(cell))->lookups->neighbours = list_length(findings.scans);
	MemoryContextSwitchTo(caller);
}
