/*
 * effects.c: looks at the nodes of a plan.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "nodes/nodeFuncs.h"

#include "read/joins/effects.h"
#include "read/scan.h"

bool
kluster_reads_all_first(const PlanState *node)
{
	if (IsA(node, AggState))
		return ((Agg *) node->plan)->aggstrategy == AGG_PLAIN ||
			   ((Agg *) node->plan)->aggstrategy == AGG_HASHED;
	return IsA(node, SortState) || IsA(node, HashState) || IsA(node, ModifyTableState);
}

/* The expressions of a node besides its columns and its filter. `has_begun`: it has returned a row. */
static List *
other_expressions(const Plan *plan, bool has_begun)
{
	switch (nodeTag(plan))
	{
		case T_NestLoop:
			return ((Join *) plan)->joinqual;
		case T_HashJoin:
			return list_make2(((Join *) plan)->joinqual, ((HashJoin *) plan)->hashclauses);
		case T_MergeJoin:
			return list_make2(((Join *) plan)->joinqual, ((MergeJoin *) plan)->mergeclauses);
		case T_ValuesScan:
			return ((ValuesScan *) plan)->values_lists;
		case T_Result:
			return has_begun ? NIL : list_make1(((Result *) plan)->resconstantqual);
		case T_FunctionScan:
			return has_begun ? NIL : ((FunctionScan *) plan)->functions;
		case T_TableFuncScan:
			return has_begun ? NIL : list_make1(((TableFuncScan *) plan)->tablefunc);
		case T_ForeignScan:
			return has_begun ? NIL : ((ForeignScan *) plan)->fdw_exprs;
		case T_Limit:
			return has_begun ? NIL : list_make2(((Limit *) plan)->limitCount, ((Limit *) plan)->limitOffset);
		default:
			return NIL;
	}
}

typedef struct Reading
{
	KlusterEffects effects;
	PlanState *parent;
	bool has_begun;	  /* the parent */
	List *skipped;	  /* subqueries that are not computed ahead */
	List **collected; /* takes the expressions instead of `effects`; NULL: nothing does */
} Reading;

static void
note_expressions(List *expressions, Reading *reading)
{
	if (reading->collected != NULL)
		*reading->collected = lappend(*reading->collected, expressions);
	else
		kluster_add_effects((Node *) expressions, &reading->effects);
}

static bool note_child(PlanState *node, void *context);

static void
note_node(PlanState *node, bool has_begun, Reading *reading)
{
	KlusterEffects *effects = &reading->effects;
	PlanState *parent = reading->parent;
	bool has_parent_begun = reading->has_begun;
	const KlusterScan *scan = kluster_scan_in(node);

	check_stack_depth();
	note_expressions(other_expressions(node->plan, has_begun), reading);
	effects->locks_rows |=
		IsA(node, LockRowsState) || (scan != NULL && !has_begun && scan->access != KLUSTER_READ);
	/* A recursion may have no end. */
	effects->may_fail |= IsA(node, RecursiveUnionState);
	effects->reads_local_table |= IsA(node, SeqScanState) || IsA(node, SampleScanState) ||
								  IsA(node, IndexScanState) || IsA(node, IndexOnlyScanState) ||
								  IsA(node, BitmapHeapScanState) || IsA(node, TidScanState) ||
								  IsA(node, TidRangeScanState);
	reading->parent = node;
	reading->has_begun = has_begun;
	if (IsA(node, CteScanState))
		(void) note_child(((CteScanState *) node)->cteplanstate, reading);
	(void) planstate_tree_walker(node, note_child, reading);
	reading->parent = parent;
	reading->has_begun = has_parent_begun;
}

static bool
is_skipped(const PlanState *node, const Reading *reading)
{
	ListCell *cell;

	foreach(cell, reading->parent->subPlan)
		if (lfirst_node(SubPlanState, cell)->planstate == node)
			return list_member_ptr(reading->skipped, lfirst_node(SubPlanState, cell)->subplan);
	return false;
}

/* Has the child returned a row, and goes on from there, if its parent has? */
static bool
begins_with_parent(const PlanState *node, const PlanState *parent)
{
	return node == outerPlanState(parent) || IsA(node, HashState) ||
		   (IsA(parent, SubqueryScanState) && node == ((SubqueryScanState *) parent)->subplan) ||
		   (IsA(parent, CteScanState) && node == ((CteScanState *) parent)->cteplanstate);
}

static bool
note_child(PlanState *node, void *context)
{
	Reading *reading = context;
	bool has_begun = reading->has_begun && begins_with_parent(node, reading->parent);

	/* Changes in WITH are completed in any case. */
	if (IsA(node, ModifyTableState) || is_skipped(node, reading) ||
		(has_begun && kluster_reads_all_first(reading->parent)))
		return false;
	note_expressions(node->plan->targetlist, reading);
	note_expressions(node->plan->qual, reading);
	note_node(node, has_begun, reading);
	return false;
}

static bool
collect_subqueries(Node *node, void *context)
{
	List **found = context;

	if (node != NULL && IsA(node, SubPlan))
		*found = lappend(*found, node);
	return expression_tree_walker(node, collect_subqueries, context);
}

List *
kluster_subqueries_in(List *expressions)
{
	List *found = NIL;

	(void) collect_subqueries((Node *) expressions, &found);
	return found;
}

KlusterEffects
kluster_node_effects(PlanState *node)
{
	Reading reading = {0};

	kluster_add_effects((Node *) list_make2(node->plan->targetlist, node->plan->qual), &reading.effects);
	note_node(node, false, &reading);
	return reading.effects;
}

KlusterEffects
kluster_reading_effects(PlanState *node, KlusterBufferKind kind)
{
	Reading reading = {0};

	if (kind == KLUSTER_RESULT_ROWS)
		kluster_add_effects((Node *) node->plan->targetlist, &reading.effects);
	else
		reading.skipped = kluster_subqueries_in(node->plan->targetlist);
	if (kind == KLUSTER_BEFORE_FILTER)
		reading.skipped = list_concat(reading.skipped, kluster_subqueries_in(kluster_filter_of(node)));
	else
		kluster_add_effects((Node *) node->plan->qual, &reading.effects);
	note_node(node, true, &reading);
	return reading.effects;
}

List *
kluster_coming_expressions(PlanState *node, bool has_begun)
{
	List *expressions = list_make2(node->plan->targetlist, node->plan->qual);

	note_node(node, has_begun, &(Reading){.collected = &expressions});
	return expressions;
}
