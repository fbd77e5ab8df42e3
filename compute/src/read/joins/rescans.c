/* rescans.c: walks the nodes of a query to find the scans that can run again. */
#include "postgres.h"

#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "utils/rel.h"

#include "read/joins/rescans.h"
#include "read/scan.h"

typedef struct Findings
{
	Bitmapset *steady;		/* parameters */
	Bitmapset *used;		/* subplans in expressions, by their numbers */
	Bitmapset *rerun;		/* those of them that run again even without parameters */
	bool locks;				/* a scan finds rows that are locked later */
	bool is_used_by_change; /* a subplan, as in ON CONFLICT or RETURNING */
} Findings;

typedef struct Walk
{
	Findings *findings;
	const PlanState *parent; /* NULL at the top of a plan */
	bool repeats;			 /* the parent, or the plan */
	bool bound_varies;		 /* from run to run in a LIMIT above, so that a Sort sorts again */
} Walk;

Bitmapset *
kluster_parameters_of_scan(const ForeignScanState *node)
{
	Bitmapset *parameters = NULL;

	for (int i = -1; (i = bms_next_member(node->ss.ps.plan->allParam, i)) >= 0;)
		if (node->ss.ps.subPlan != NIL ||
			OidIsValid(list_nth_oid(node->ss.ps.state->es_plannedstmt->paramExecTypes, i)))
			parameters = bms_add_member(parameters, i);
	return parameters;
}

/* Parameters that have a single value in the whole statement, or are used only when rows are checked again. */
static Bitmapset *
steady_parameters(Plan *plan, Bitmapset *steady)
{
	for (; plan != NULL; plan = outerPlan(plan))
	{
		ListCell *cell;
		ListCell *parameter;

		foreach(cell, plan->initPlan)
			foreach(parameter, lfirst_node(SubPlan, cell)->setParam)
				steady = bms_add_member(steady, lfirst_int(parameter));
		if (IsA(plan, ModifyTable))
			steady = bms_add_member(steady, ((ModifyTable *) plan)->epqParam);
		else if (IsA(plan, LockRows))
			steady = bms_add_member(steady, ((LockRows *) plan)->epqParam);
	}
	return steady;
}

static Bitmapset *
steady_parameters_of(const PlannedStmt *statement)
{
	Bitmapset *steady = steady_parameters(statement->planTree, NULL);
	const ListCell *cell;

	foreach(cell, statement->subplans)
		if (lfirst(cell) != NULL && IsA(lfirst(cell), ModifyTable))
			steady = steady_parameters(lfirst(cell), steady);
	return steady;
}

bool
kluster_depends_on_rows(const ForeignScanState *node)
{
	return !bms_is_empty(node->ss.ps.plan->allParam) &&
		   !bms_is_subset(kluster_parameters_of_scan(node),
						  steady_parameters_of(node->ss.ps.state->es_plannedstmt));
}

static bool
varies(const Plan *plan, const Findings *findings)
{
	return !bms_is_subset(plan->extParam, findings->steady);
}

static bool
has_varying_bound(const Plan *plan, const Findings *findings)
{
	const Limit *limit = (const Limit *) plan;

	return IsA(plan, Limit) &&
		   (varies(plan, findings) ||
			contain_volatile_functions((Node *) list_make2(limit->limitCount, limit->limitOffset)));
}

/* Follows ExecReScanMaterial() and ExecReScanSort(). A hash table is built again if it has spilled to disk. */
static bool
keeps_rows_of(const PlanState *child, const Walk *above)
{
	const PlanState *node = above->parent;
	bool can_rewind =
		IsA(node, MaterialState)
			? (((const MaterialState *) node)->eflags & EXEC_FLAG_REWIND) != 0
			: IsA(node, SortState) && ((const SortState *) node)->randomAccess && !above->bound_varies;

	return can_rewind && !varies(child->plan, above->findings);
}

static bool
runs_again(const PlanState *node, const Walk *above)
{
	const PlanState *parent = above->parent;

	if (parent == NULL)
		return above->repeats;
	if ((IsA(parent, NestLoopState) || IsA(parent, RecursiveUnionState)) && node == innerPlanState(parent))
		return true;
	return above->repeats && !keeps_rows_of(node, above);
}

/* It prepares RETURNING and the policies again when it first comes to a partition. */
static bool
routes_rows(const PlanState *node)
{
	return IsA(node, ModifyTableState) &&
		   ((const ModifyTableState *) node)->rootResultRelInfo->ri_RelationDesc->rd_rel->relkind ==
			   RELKIND_PARTITIONED_TABLE;
}

/* Each expression builds its own hash table of a subplan, as in the filter of each partition. */
static void
note_subplans(const PlanState *node, Findings *findings)
{
	const ListCell *cell;

	foreach(cell, node->subPlan)
	{
		const SubPlan *subplan = lfirst_node(SubPlanState, cell)->subplan;

		if (!subplan->useHashTable || bms_is_member(subplan->plan_id, findings->used) || routes_rows(node))
			findings->rerun = bms_add_member(findings->rerun, subplan->plan_id);
		findings->used = bms_add_member(findings->used, subplan->plan_id);
		findings->is_used_by_change |= IsA(node, ModifyTableState);
	}
}

static bool
is_subplan_in(const List *subplans, const PlanState *node)
{
	const ListCell *cell;

	foreach(cell, subplans)
		if (lfirst_node(SubPlanState, cell)->planstate == node)
			return true;
	return false;
}

static bool
walk(PlanState *node, void *context)
{
	const Walk *above = context;
	KlusterScan *scan = kluster_scan_in(node);
	Walk own;

	check_stack_depth();
	if (above->parent != NULL &&
		(is_subplan_in(above->parent->initPlan, node) || is_subplan_in(above->parent->subPlan, node)))
		return false;
	own = (Walk){above->findings, node, runs_again(node, above),
				 above->bound_varies || has_varying_bound(node->plan, above->findings)};
	note_subplans(node, own.findings);
	if (scan != NULL)
	{
		scan->repeats |= own.repeats;
		own.findings->locks |= scan->candidates != NULL;
	}
	return planstate_tree_walker(node, walk, &own);
}

void
kluster_find_rescans(const QueryDesc *query)
{
	EState *estate = query->estate;
	MemoryContext caller = MemoryContextSwitchTo(estate->es_query_cxt);
	Findings findings = {.steady = steady_parameters_of(query->plannedstmt)};
	ListCell *cell;

	(void) walk(query->planstate, &(Walk){&findings});
	/* A subplan is planned before its users, so these come first. */
	for (int number = list_length(estate->es_subplanstates); number > 0; number--)
	{
		PlanState *top = list_nth(estate->es_subplanstates, number - 1);

		if (top != NULL)
			(void) walk(top, &(Walk){&findings, NULL,
									 bms_is_member(number, findings.rerun) || varies(top->plan, &findings)});
	}
	/* For a row that has changed, PostgreSQL runs the subplans of all nodes again, with the same snapshot. */
	if (findings.is_used_by_change || (findings.locks && findings.used != NULL))
		foreach(cell, kluster_scans_of(estate))
			((KlusterScan *) lfirst(cell))->may_follow_wait = true;
	MemoryContextSwitchTo(caller);
}
