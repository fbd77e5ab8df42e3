/* row_mark.c: SELECT ... FOR UPDATE and its relatives. */
#include "postgres.h"

#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "utils/lsyscache.h"

#include "read/joins/effects.h"
#include "read/locking/lock_ahead.h"
#include "read/locking/lock_plan.h"
#include "read/locking/row_mark.h"
#include "read/scan.h"
#include "table/table_shape.h"

static KlusterCandidates *
candidates_of(EState *estate, const ExecRowMark *mark)
{
	return ((KlusterScan *) kluster_scan_of(estate, mark->rti)->fdw_state)->candidates;
}

void
kluster_lock_row(EState *estate, ExecRowMark *mark, Datum ctid, TupleTableSlot *slot, bool *updated)
{
	KlusterCandidates *candidates = candidates_of(estate, mark);
	const KlusterFoundRow *row = kluster_locked_candidate(candidates, (ItemPointer) DatumGetPointer(ctid));

	*updated = row->has_changed;
	if (row->outcome == KLUSTER_MISSED || kluster_is_own_change(candidates, row))
		ExecClearTuple(slot);
	else if (row->values == NULL)
		ExecStoreAllNullTuple(slot);
	else
		kluster_store_locked(candidates, row, (ItemPointer) DatumGetPointer(ctid), slot);
}

static void
want_marked(KlusterRowQueue *queue, TupleTableSlot *row, void *argument)
{
	LockRowsState *node = argument;
	ListCell *cell;
	bool is_null;

	foreach(cell, node->lr_arowMarks)
	{
		const ExecAuxRowMark *junk = lfirst(cell);
		const ExecRowMark *mark = junk->rowmark;

		if (mark->rti == mark->prti ||
			DatumGetObjectId(ExecGetJunkAttribute(row, junk->toidAttNo, &is_null)) == mark->relid)
			(void) kluster_queue_candidate(queue, candidates_of(node->ps.state, mark),
										   (ItemPointer) DatumGetPointer(
											   ExecGetJunkAttribute(row, junk->ctidAttNo, &is_null)));
	}
}

/* A row of a join that is skipped for one table is not locked in the next. */
static bool
can_lock_ahead(LockRowsState *node)
{
	ListCell *cell;

	foreach(cell, node->lr_arowMarks)
	{
		const ExecRowMark *mark = ((ExecAuxRowMark *) lfirst(cell))->rowmark;
		const ExecRowMark *first = ((ExecAuxRowMark *) linitial(node->lr_arowMarks))->rowmark;

		if (!kluster_is_sharded(mark->relid) ||
			(mark->prti != first->prti &&
			 (mark->waitPolicy == LockWaitSkip || first->waitPolicy == LockWaitSkip)))
			return false;
	}
	return true;
}

typedef struct Walk
{
	PlanState *parent;
	bool needs_all; /* rows of the parent */
	List **seen;
} Walk;

static bool
reads_all_of_subquery(const List *subqueries, const PlanState *child)
{
	const ListCell *cell;

	foreach(cell, subqueries)
	{
		const SubPlanState *state = lfirst(cell);

		if (state->planstate == child)
			return state->subplan->subLinkType == ARRAY_SUBLINK || state->subplan->useHashTable;
	}
	return false;
}

static bool
reads_all_of(const Walk *above, const PlanState *child)
{
	const PlanState *parent = above->parent;

	if (parent == NULL)
		return above->needs_all;
	/* A trigger could change a row before its turn. */
	if (IsA(parent, ModifyTableState) &&
		((ModifyTableState *) parent)->rootResultRelInfo->ri_TrigDesc != NULL)
		return false;
	if (child == outerPlanState(parent))
		return kluster_reads_all_first(parent) ||
			   (above->needs_all &&
				(IsA(parent, NestLoopState) || IsA(parent, ResultState) || IsA(parent, UniqueState)));
	if ((IsA(parent, SubqueryScanState) && child == ((SubqueryScanState *) parent)->subplan) ||
		(IsA(parent, CteScanState) && child == ((CteScanState *) parent)->cteplanstate))
		return above->needs_all;
	return reads_all_of_subquery(parent->initPlan, child) || reads_all_of_subquery(parent->subPlan, child);
}

static bool
walk(PlanState *node, void *context)
{
	Walk own = {node, reads_all_of(context, node), ((Walk *) context)->seen};

	check_stack_depth();
	if (IsA(node, LockRowsState) && own.needs_all && !list_member_ptr(*own.seen, node) &&
		can_lock_ahead((LockRowsState *) node))
	{
		*own.seen = lappend(*own.seen, node);
		kluster_add_lock_step(outerPlanState(node),
							  &(KlusterLockStep){KLUSTER_LOCKED_ROWS, want_marked, NULL, node});
	}
	if (IsA(node, CteScanState))
		(void) walk(((CteScanState *) node)->cteplanstate, &own);
	return planstate_tree_walker(node, walk, &own);
}

void
kluster_lock_marks_ahead(QueryDesc *query, bool needs_all)
{
	List *seen = NIL;
	ListCell *cell;

	foreach(cell, kluster_scans_of(query->estate))
	{
		const KlusterCandidates *candidates = ((KlusterScan *) lfirst(cell))->candidates;

		/* The partitions in a join would be locked one after the other. */
		if (candidates != NULL && ((candidates->flags & KLUSTER_LOCKS_IN_TURN) != 0 ||
								   (candidates->locker->is_ordered && candidates->locker->keeps_values &&
									get_rel_relispartition(candidates->locker->relid))))
			return;
	}
	(void) walk(query->planstate, &(Walk){NULL, needs_all, &seen});
}
