/*
 * key_descent.c: passes only through nodes whose rows with a value depend on no input rows with other values.
 */
#include "postgres.h"

#include "access/transam.h"
#include "foreign/fdwapi.h"
#include "miscadmin.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

#include "read/joins/key_descent.h"

typedef struct Descent
{
	bool repeats;
	List *found;
} Descent;

/* NULL if the expression has not just the value of a column. */
static const Var *
column_of(const Expr *expression)
{
	const FuncExpr *cast = (const FuncExpr *) expression;

	if (IsA(expression, RelabelType))
		return column_of(((const RelabelType *) expression)->arg);
	if (IsA(expression, FuncExpr) &&
		(cast->funcid == F_INT8_INT4 || cast->funcid == F_INT8_INT2 || cast->funcid == F_INT4_INT2))
		return column_of(linitial(cast->args));
	return IsA(expression, Var) && ((const Var *) expression)->varattno > 0 ? (const Var *) expression : NULL;
}

static void
note_scan(ForeignScanState *node, AttrNumber attribute, Descent *descent)
{
	const ForeignScan *plan = (ForeignScan *) node->ss.ps.plan;
	KlusterFiltered filtered = {.node = node};

	if (node->fdwroutine->IterateForeignScan == kluster_iterate_scan && plan->operation == CMD_SELECT &&
		kluster_find_key_column(plan, attribute, &filtered.column))
		descent->found =
			lappend(descent->found, memcpy(palloc(sizeof(filtered)), &filtered, sizeof(filtered)));
}

/* Have all rows of a group the same value in this column, for the equality of the join? */
static bool
is_grouped_by(const Var *column, int count, const AttrNumber *columns, const Oid *operators,
			  const Oid *collations)
{
	for (int i = 0; i < count; i++)
		if (columns[i] == column->varattno)
			return operators[i] < FirstGenbkiObjectId &&
				   (!OidIsValid(collations[i]) || get_collation_isdeterministic(collations[i]));
	return false;
}

/* Not to a side that the join fills with NULLs: new such rows could make expressions above it fail. */
static PlanState *
side_of_join(PlanState *node, const Var *column)
{
	JoinType type = ((Join *) node->plan)->jointype;

	if (column->varno == OUTER_VAR)
		return type == JOIN_INNER || type == JOIN_LEFT || type == JOIN_SEMI || type == JOIN_ANTI
				   ? outerPlanState(node)
				   : NULL;
	return !IsA(node, NestLoopState) && (type == JOIN_INNER || type == JOIN_RIGHT) ? innerPlanState(node)
																				   : NULL;
}

/* Nodes that keep their rows would return those for the old keys when they run again. */
static PlanState *
child_with(PlanState *node, const Var *column, bool repeats)
{
	const Agg *groups = (Agg *) node->plan;
	const Unique *unique = (Unique *) node->plan;

	switch (nodeTag(node))
	{
		case T_SubqueryScanState:
			return ((SubqueryScanState *) node)->subplan;
		case T_ResultState:
			return outerPlanState(node);
		case T_NestLoopState:
		case T_HashJoinState:
		case T_MergeJoinState:
			return side_of_join(node, column);
		case T_SortState:
		case T_IncrementalSortState:
		case T_MaterialState:
		case T_HashState:
			return repeats ? NULL : outerPlanState(node);
		case T_AggState:
			return !repeats && groups->groupingSets == NIL &&
						   is_grouped_by(column, groups->numCols, groups->grpColIdx, groups->grpOperators,
										 groups->grpCollations)
					   ? outerPlanState(node)
					   : NULL;
		case T_UniqueState:
			return is_grouped_by(column, unique->numCols, unique->uniqColIdx, unique->uniqOperators,
								 unique->uniqCollations)
					   ? outerPlanState(node)
					   : NULL;
		default:
			return NULL;
	}
}

static void
descend(PlanState *node, AttrNumber position, Descent *descent)
{
	const Var *column;

	if (node == NULL)
		return;
	check_stack_depth();
	column = column_of(list_nth_node(TargetEntry, node->plan->targetlist, position - 1)->expr);
	if (IsA(node, AppendState))
		for (int i = 0; i < ((AppendState *) node)->as_nplans; i++)
			descend(((AppendState *) node)->appendplans[i], position, descent);
	else if (IsA(node, MergeAppendState))
		for (int i = 0; i < ((MergeAppendState *) node)->ms_nplans; i++)
			descend(((MergeAppendState *) node)->mergeplans[i], position, descent);
	else if (column != NULL && IsA(node, ForeignScanState))
		note_scan((ForeignScanState *) node, column->varattno, descent);
	else if (column != NULL)
		descend(child_with(node, column, descent->repeats), column->varattno, descent);
}

List *
kluster_scans_with_column(PlanState *side, const Expr *expression, bool repeats)
{
	const Var *column = column_of(expression);
	Descent descent = {.repeats = repeats};

	if (column != NULL)
		descend(side, column->varattno, &descent);
	return descent.found;
}
