/*
 * lookup_plan.c: walks the nodes of a query from the top, to find for each scan the rows that its parameters come from.
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "tcop/pquery.h"

#include "read/cursor.h"
#include "read/joins/effects.h"
#include "read/joins/key_origin.h"
#include "read/joins/lookups.h"

/* A nested loop or a subquery, which sets parameters for each row. */
typedef struct Loop
{
	struct Loop *outer; /* the next one above; NULL: none */
	PlanState *node;
	List *parameters; /* integers */
	List *values;	  /* their expressions in the node */
	PlanState *rows;  /* the node to read ahead; NULL: there is none, or it must not be */
	KlusterBufferKind kind;
	KlusterDemand demand;
	bool is_examined;
} Loop;

/* A source of keys whose buffer is not made yet. */
typedef struct Wish
{
	KlusterKeySource *source;
	const Loop *loop;
} Wish;

typedef struct Findings
{
	bool is_cursor;
	List *visited; /* plans of WITH queries */
	List *wishes;
	List *scans; /* with lookups */
} Findings;

/* What the nodes above do with the rows of a node. */
typedef struct Use
{
	Findings *findings;
	Loop *loop; /* the innermost one */
	KlusterDemand demand;
	bool goes_back;
	bool is_certain; /* the node runs for each row of the loop, unless its partition is pruned */
	bool uses_first_row;
	LimitState *bound; /* no row after those of this limit is used */
	List *prunings;
} Use;

static void walk(PlanState *node, Use use);

static bool
collect_parameters(Node *node, void *context)
{
	Bitmapset **found = context;

	if (node != NULL && IsA(node, Param) && ((Param *) node)->paramkind == PARAM_EXEC)
		*found = bms_add_member(*found, ((Param *) node)->paramid);
	return expression_tree_walker(node, collect_parameters, context);
}

static Bitmapset *
parameters_in(Node *expression)
{
	Bitmapset *found = NULL;

	(void) collect_parameters(expression, &found);
	return found;
}

static bool
may_read_ahead(Loop *loop, const Findings *findings)
{
	KlusterEffects effects;

	if (loop->is_examined || loop->rows == NULL)
		return loop->rows != NULL;
	loop->is_examined = true;
	effects = kluster_reading_effects(loop->rows, loop->kind);
	loop->demand.may_fail = effects.may_fail;
	if (effects.is_volatile || (effects.locks_rows && loop->demand.is_partial) ||
		(effects.reads_local_table && findings->is_cursor))
		loop->rows = NULL;
	return loop->rows != NULL;
}

/* Locks are taken ahead only if all of them would be taken anyway. With a snapshot, a SELECT locks row by row. */
static bool
may_ask_ahead(const KlusterScan *scan, const Loop *loop, const Use *use)
{
	if (!kluster_sends_one_statement(scan))
		return false;
	return scan->access == KLUSTER_READ ||
		   (loop == use->loop && use->is_certain && !loop->demand.is_partial && !use->demand.is_partial &&
			!(IsolationUsesXactSnapshot() &&
			  scan->node->ss.ps.state->es_plannedstmt->commandType == CMD_SELECT));
}

/* The expressions of a scan whose values differ from row to row. */
static List *
varying(List *expressions, const Bitmapset *parameters)
{
	List *found = NIL;
	ListCell *cell;

	foreach(cell, expressions)
		if (bms_overlap(parameters_in(lfirst(cell)), parameters))
			found = lappend(found, lfirst(cell));
	return found;
}

/* Can one of these parameters be the value of a subquery, which runs when it is first used? */
static bool
has_subquery_value(const Bitmapset *parameters, const Loop *loop)
{
	Bitmapset *rest = bms_copy(parameters);
	ListCell *cell;

	for (; loop != NULL; loop = loop->outer)
		foreach(cell, loop->parameters)
			rest = bms_del_member(rest, lfirst_int(cell));
	return !bms_is_empty(rest);
}

static List *
prunings_by(const Use *use, const Bitmapset *parameters)
{
	List *found = NIL;
	ListCell *cell;

	foreach(cell, use->prunings)
		if (bms_overlap(((KlusterPruning *) lfirst(cell))->state->execparamids, parameters) &&
			!has_subquery_value(((KlusterPruning *) lfirst(cell))->state->execparamids, use->loop))
			found = lappend(found, lfirst(cell));
	return found;
}

/* `values`: the expressions of the source's parameters. Returns false if the statements cannot be computed ahead. */
static bool
add_source(KlusterScan *scan, KlusterKeySource *source, List *values, const Use *use)
{
	ForeignScan *plan = (ForeignScan *) scan->node->ss.ps.plan;
	Bitmapset *parameters = NULL;
	KlusterLookups *lookups = scan->lookups;
	KlusterEffects effects;
	List *computed;
	bool catches_errors;
	ListCell *cell;

	foreach(cell, source->parameters)
		parameters = bms_add_member(parameters, lfirst_int(cell));
	computed = list_concat(varying(plan->fdw_exprs, parameters), values);
	effects = kluster_expression_effects((Node *) computed);
	catches_errors = !kluster_expression_effects((Node *) plan->fdw_exprs).runs_code;
	if (effects.is_volatile || effects.runs_code || (effects.may_fail && !catches_errors) ||
		has_subquery_value(parameters_in((Node *) computed), use->loop))
		return false;
	if (catches_errors && !kluster_expression_effects((Node *) plan->scan.plan.qual).runs_code)
		source->prunings = prunings_by(use, parameters);
	source->values = ExecInitExprList(values, NULL);
	if (lookups == NULL)
	{
		scan->lookups = lookups = kluster_make_lookups();
		lookups->catches_errors = catches_errors;
		lookups->uses_first_row = use->uses_first_row && plan->scan.plan.qual == NIL;
		lookups->limit = plan->scan.plan.qual == NIL ? use->bound : NULL;
		use->findings->scans = lappend(use->findings->scans, scan);
	}
	lookups->sources = lappend(lookups->sources, source);
	return true;
}

static void
visit_scan(KlusterScan *scan, const Use *use)
{
	ForeignScan *plan = (ForeignScan *) scan->node->ss.ps.plan;
	Bitmapset *needed = parameters_in((Node *) plan->fdw_exprs);
	KlusterKeySource *source = palloc0(sizeof(KlusterKeySource));
	List *values = NIL;
	Loop *loop = use->loop;
	ListCell *number;
	ListCell *value;
	Wish *wish;

	for (; loop != NULL; loop = loop->outer)
	{
		forboth(number, loop->parameters, value, loop->values)
			if (bms_is_member(lfirst_int(number), needed))
			{
				source->parameters = lappend_int(source->parameters, lfirst_int(number));
				values = lappend(values, lfirst(value));
			}
		if (values != NIL)
			break;
	}
	if (loop == NULL || !may_ask_ahead(scan, loop, use) || !may_read_ahead(loop, use->findings) ||
		!add_source(scan, source, values, use))
		return;
	if (scan->access == KLUSTER_READ)
		source->origin = kluster_key_origin(loop->node, values, &source->origin_fields);
	wish = palloc(sizeof(Wish));
	*wish = (Wish){source, loop};
	use->findings->wishes = lappend(use->findings->wishes, wish);
}

/* For a child whose rows the node does not just pass on. */
static Use
below(Use use, KlusterDemand demand)
{
	return (Use){.findings = use.findings, .loop = use.loop, .demand = demand, .prunings = use.prunings};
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
			return kluster_scan_in(node) != NULL;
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

static Loop *
subquery_loop(PlanState *node, SubPlan *subquery, const Use *use)
{
	Loop *loop = palloc(sizeof(Loop));
	Plan *plan = node->plan;

	*loop = (Loop){
		.outer = use->loop,
		.node = node,
		.parameters = subquery->parParam,
		.values = subquery->args,
		.demand = use->demand,
	};
	if (projects_last(node) && !use->goes_back &&
		list_member_ptr(kluster_subqueries_in(list_make2(plan->targetlist, plan->qual)), subquery))
	{
		loop->rows = node;
		loop->kind = has_correlated_subquery(plan->qual) ? KLUSTER_BEFORE_FILTER : KLUSTER_BEFORE_PROJECTION;
	}
	else if ((IsA(plan, Agg) || IsA(plan, Group) || IsA(plan, ProjectSet) || IsA(plan, NestLoop) ||
			  IsA(plan, HashJoin) || IsA(plan, MergeJoin)) &&
			 !has_other_column((Node *) subquery->args, NULL))
	{
		loop->rows = outerPlanState(node);
		loop->demand.is_partial &= !kluster_reads_all_first(node);
	}
	return loop;
}

static void
walk_subqueries(PlanState *node, List *subqueries, const Use *use)
{
	ListCell *cell;

	foreach(cell, subqueries)
	{
		SubPlanState *state = lfirst(cell);
		SubPlan *subquery = state->subplan;
		SubLinkType type = subquery->subLinkType;
		bool ends_early = type == EXISTS_SUBLINK || type == ANY_SUBLINK || type == ALL_SUBLINK;
		Use inner = below(*use, (KlusterDemand){.is_partial = ends_early && !subquery->useHashTable});

		if (type == CTE_SUBLINK)
			continue;
		inner.uses_first_row = type == EXISTS_SUBLINK;
		if (subquery->parParam != NIL)
			inner.loop = subquery_loop(node, subquery, use);
		walk(state->planstate, inner);
	}
}

static void
walk_nested_loop(PlanState *node, Use use)
{
	NestLoop *plan = (NestLoop *) node->plan;
	bool needs_one_match = plan->join.jointype == JOIN_SEMI || plan->join.jointype == JOIN_ANTI;
	Use inner = below(use, needs_one_match ? (KlusterDemand){.is_partial = true} : use.demand);
	ListCell *cell;

	walk(outerPlanState(node), below(use, use.demand));
	inner.loop = palloc(sizeof(Loop));
	*inner.loop = (Loop){.outer = use.loop, .node = node, .rows = outerPlanState(node), .demand = use.demand};
	foreach(cell, plan->nestParams)
	{
		inner.loop->parameters =
			lappend_int(inner.loop->parameters, lfirst_node(NestLoopParam, cell)->paramno);
		inner.loop->values = lappend(inner.loop->values, lfirst_node(NestLoopParam, cell)->paramval);
	}
	inner.is_certain = true;
	inner.uses_first_row = needs_one_match && plan->join.joinqual == NIL && !plan->join.inner_unique;
	walk(innerPlanState(node), inner);
}

static void
walk_limit(LimitState *node, Use use)
{
	Limit *plan = (Limit *) node->ps.plan;
	Use inner = below(use, use.demand);

	inner.goes_back = use.goes_back;
	if (plan->limitCount != NULL)
		inner.demand = (KlusterDemand){.is_partial = true, .limit = node};
	if (plan->limitOption == LIMIT_OPTION_COUNT &&
		parameters_in((Node *) list_make2(plan->limitCount, plan->limitOffset)) == NULL)
		inner.bound = node;
	walk(outerPlanState(node), inner);
}

static void
walk_partitions(PlanState **children, int count, PartitionPruneState *state, Use use)
{
	for (int i = 0; i < count; i++)
	{
		Use inner = use;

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
walk_with_query(PlanState *node, Use use)
{
	if (list_member_ptr(use.findings->visited, node))
		return;
	use.findings->visited = lappend(use.findings->visited, node);
	use.prunings = NIL;
	walk(node, below(use, use.demand));
}

/* For the child of a node that returns a row for each one that passes its filter. */
static Use
passed_on(const PlanState *node, Use use)
{
	Use inner = node->qual == NULL ? use : below(use, use.demand);

	inner.goes_back = use.goes_back;
	inner.is_certain =
		use.is_certain && !(IsA(node, ResultState) && ((ResultState *) node)->resconstantqual != NULL);
	return inner;
}

static void
walk_other(PlanState *node, Use use)
{
	Use inner = below(use, kluster_reads_all_first(node) ? (KlusterDemand){0} : use.demand);

	inner.goes_back = IsA(node, LockRowsState) && use.goes_back;
	inner.is_certain = IsA(node, MemoizeState) && use.is_certain;
	walk(outerPlanState(node), inner);
	inner.goes_back = IsA(node, MergeJoinState);
	walk(innerPlanState(node), inner);
}

static void
walk(PlanState *node, Use use)
{
	if (node == NULL)
		return;
	check_stack_depth();
	walk_subqueries(node, node->initPlan, &use);
	walk_subqueries(node, node->subPlan, &use);
	if (kluster_scan_in(node) != NULL)
		visit_scan(kluster_scan_in(node), &use);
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
make_buffers(const Findings *findings, bool of_result_rows)
{
	ListCell *cell;

	foreach(cell, findings->wishes)
	{
		const Wish *wish = lfirst(cell);
		const Loop *loop = wish->loop;

		if ((loop->kind == KLUSTER_RESULT_ROWS) == of_result_rows)
			wish->source->buffer = kluster_buffer_rows(loop->rows, loop->kind, loop->demand);
	}
}

static bool
has_dependent_scan(EState *estate)
{
	ListCell *cell;

	foreach(cell, kluster_scans_of(estate))
		if (((KlusterScan *) lfirst(cell))->depends)
			return true;
	return false;
}

void
kluster_start_lookups(QueryDesc *query, int flags)
{
	EState *estate = query->estate;
	/* EXECUTE has a hidden portal, which it reads to its end. */
	Findings findings = {.is_cursor = kluster_opens_cursor() && ActivePortal->visible};
	Use use = {.findings = &findings, .goes_back = (flags & EXEC_FLAG_BACKWARD) != 0};
	MemoryContext caller;
	ListCell *cell;

	if (query->plannedstmt->paramExecTypes == NIL || !has_dependent_scan(estate) ||
		kluster_lookup_batch_size() == 1)
		return;
	caller = MemoryContextSwitchTo(estate->es_query_cxt);
	/* A function may take only the first row of its query. */
	use.demand.is_partial =
		findings.is_cursor || query->dest->mydest == DestSPI || query->dest->mydest == DestSQLFunction;
	foreach(cell, estate->es_auxmodifytables)
		walk_with_query(lfirst(cell), use);
	walk(query->planstate, use);
	make_buffers(&findings, false);
	make_buffers(&findings, true);
	foreach(cell, findings.scans)
		((KlusterScan *) lfirst(cell))->lookups->neighbours = list_length(findings.scans);
	MemoryContextSwitchTo(caller);
}
