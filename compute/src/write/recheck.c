/* recheck.c: locks the rows of an UPDATE or DELETE, and checks them again. */
#include "postgres.h"

#include "access/htup_details.h"
#include "executor/executor.h"
#include "foreign/fdwapi.h"
#include "optimizer/optimizer.h"
#include "utils/datum.h"
#include "utils/rel.h"

#include "read/joins/effects.h"
#include "read/locking/follow.h"
#include "read/locking/lock_ahead.h"
#include "read/read_ahead.h"
#include "read/scan.h"
#include "table/part.h"
#include "write/inner_changes.h"
#include "write/modify.h"
#include "write/modify_state.h"
#include "write/recheck.h"
#include "write/stored_row.h"
#include "write/transition.h"

ResultRelInfo *
kluster_target_of_row(ModifyTableState *state, TupleTableSlot *row)
{
	bool is_null;

	if (!AttributeNumberIsValid(state->mt_resultOidAttno))
		return state->resultRelInfo;
	return ExecLookupResultRelByOid(
		state, DatumGetObjectId(ExecGetJunkAttribute(row, state->mt_resultOidAttno, &is_null)), false, false);
}

/* NULL unless its rows are locked here. */
static KlusterModify *
locking(const ResultRelInfo *target)
{
	KlusterModify *modify = target->ri_FdwState;

	return modify != NULL && !target->ri_usesFdwDirectModify &&
				   target->ri_FdwRoutine->ExecForeignUpdate == kluster_update && modify->candidates != NULL
			   ? modify
			   : NULL;
}

static ItemPointer
ctid_of(const KlusterModify *modify, TupleTableSlot *row)
{
	bool is_null;

	return (ItemPointer) DatumGetPointer(ExecGetJunkAttribute(row, modify->identity->ctid, &is_null));
}

/* The plan delivers their new values first. */
static const List *
assigned_columns(const ModifyTableState *state, const ResultRelInfo *target)
{
	const ModifyTable *plan = (ModifyTable *) state->ps.plan;
	const ListCell *table;
	const ListCell *columns;

	forboth(table, plan->resultRelations, columns, plan->updateColnosLists)
		if ((Index) lfirst_int(table) == target->ri_RangeTableIndex)
			return lfirst(columns);
	return NIL;
}

static bool
changes_key(KlusterModify *modify, const ResultRelInfo *target, TupleTableSlot *row)
{
	TupleDesc description = RelationGetDescr(modify->relation);
	const ListCell *cell;

	foreach(cell, modify->assigned)
		if (bms_is_member(lfirst_int(cell), modify->protected))
		{
			HeapTupleData before = kluster_former_row(modify, target, row);
			Form_pg_attribute column = TupleDescAttr(description, lfirst_int(cell) - 1);
			NullableDatum old;
			NullableDatum new;

			old.value = heap_getattr(&before, column->attnum, description, &old.isnull);
			new.value = slot_getattr(row, foreach_current_index(cell) + 1, &new.isnull);
			if (old.isnull != new.isnull ||
				(!old.isnull && !datum_image_eq(old.value, new.value, column->attbyval, column->attlen)))
				return true;
		}
	return false;
}

void
kluster_check_unlocked_row(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *after)
{
	if (modify->relation->rd_rel->relispartition && !OidIsValid(kluster_table_of_part(after->tts_tableOid)) &&
		!ExecPartitionCheck(target, after, modify->estate, false))
		return;
	kluster_check_policies(modify, target, after, WCO_RLS_UPDATE_CHECK);
	kluster_check_constraints(modify, target, after, modify->estate);
}

static void
check_before_lock(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *row)
{
	HeapTupleData before = kluster_former_row(modify, target, row);
	TupleTableSlot *after = ExecClearTuple(modify->unlocked);
	const ListCell *cell;

	heap_deform_tuple(&before, after->tts_tupleDescriptor, after->tts_values, after->tts_isnull);
	foreach(cell, modify->assigned)
		after->tts_values[lfirst_int(cell) - 1] =
			slot_getattr(row, foreach_current_index(cell) + 1, &after->tts_isnull[lfirst_int(cell) - 1]);
	ExecStoreVirtualTuple(after)->tts_tableOid = before.t_tableOid;
	kluster_check_unlocked_row(modify, target, after);
}

/* The row is checked again after the lock, which no function must be able to tell. */
static bool
checks_before_lock(const ResultRelInfo *target, KlusterCalls calls)
{
	const TupleConstr *constraints = RelationGetDescr(target->ri_RelationDesc)->constr;

	for (int i = 0; constraints != NULL && i < constraints->num_check; i++)
		if (contain_volatile_functions(stringToNode(constraints->check[i].ccbin)))
			return false;
	return !contain_volatile_functions((Node *) target->ri_WithCheckOptions) && calls.volatiles == 0 &&
		   calls.stables == 0 && (constraints == NULL || !constraints->has_generated_stored) &&
		   (target->ri_WithCheckOptions != NIL || (constraints != NULL && constraints->num_check > 0));
}

static void
want_row(KlusterRowQueue *queue, TupleTableSlot *row, void *state)
{
	ResultRelInfo *target = kluster_target_of_row(state, row);
	KlusterModify *modify = locking(target);
	KlusterFoundRow *found;

	if (modify == NULL)
		return;
	found = kluster_queue_candidate(queue, modify->candidates, ctid_of(modify, row));
	found->changes_key = changes_key(modify, target, row);
	if (found->outcome == KLUSTER_FOUND && modify->unlocked != NULL)
		check_before_lock(modify, target, row);
}

static bool
is_changed_by_function(KlusterModify *modify, TupleTableSlot *row)
{
	StringInfoData identity;
	bool is;

	if (modify->inner == NULL)
		return false;
	initStringInfo(&identity);
	appendStringInfoString(&identity, " WHERE ");
	kluster_append_identity(&identity, modify->identity, row);
	is = kluster_is_inner_change(modify, identity.data);
	pfree(identity.data);
	return is;
}

TupleTableSlot *
kluster_check_row_again(ModifyTableState *state, KlusterModify *found_by, TupleTableSlot *row)
{
	const KlusterFoundRow *locked = found_by->identity->locked;
	ResultRelInfo *target = OidIsValid(locked->moved_to)
								? ExecLookupResultRelByOid(state, locked->moved_to, true, false)
								: kluster_target_of_row(state, row);
	KlusterModify *modify = target == NULL ? NULL : locking(target);
	TupleTableSlot *newest;

	if (target != NULL &&
		(target->ri_usesFdwDirectModify ||
		 (modify != NULL && modify->candidates->scan->fields != found_by->candidates->scan->fields)))
		kluster_raise_moved_row();
	/* The conditions have excluded that partition. */
	if (modify == NULL)
		return NULL;
	modify->identity->locked = locked;
	EvalPlanQualSetSlot(&state->mt_epqstate, row);
	newest = EvalPlanQualSlot(&state->mt_epqstate, modify->relation, target->ri_RangeTableIndex);
	kluster_store_locked(modify->candidates, locked, ctid_of(found_by, row), newest);
	row = EvalPlanQual(&state->mt_epqstate, modify->relation, target->ri_RangeTableIndex, newest);
	return TupIsNull(row) ? NULL : row;
}

/* The changes of this transaction are left to changed_rows.h, which skips the row, and inner_changes.h, which raises an error. */
static TupleTableSlot *
pass_row(TupleTableSlot *row, void *state)
{
	KlusterModify *modify = locking(kluster_target_of_row(state, row));
	const KlusterFoundRow *locked;

	if (modify == NULL)
		return row;
	locked = modify->identity->locked = kluster_locked_candidate(modify->candidates, ctid_of(modify, row));
	if (locked->outcome == KLUSTER_MISSED)
		return is_changed_by_function(modify, row) ? row : NULL;
	if (!locked->has_changed)
		return row;
	if (!kluster_is_own_change(modify->candidates, locked))
	{
		/* Without the WHERE of its other entries, the key says that another transaction has changed the row. */
		if (modify->changed != NULL)
			(void) kluster_set_add(modify->changed, locked->key, (int) strlen(locked->key));
		return kluster_check_row_again(state, modify, row);
	}
	/* PostgreSQL then goes by the last change of the row, and not by the first. */
	if (modify->changed != NULL && kluster_set_has(modify->changed, locked->key, (int) strlen(locked->key)) &&
		is_changed_by_function(modify, row))
		kluster_raise_triggered_change(modify->owner->operation);
	return row;
}

/* Returns whether it has BEFORE triggers for rows. Their values are not known yet, so PostgreSQL goes by the assigned columns. */
static bool
prepare_target(ModifyTableState *state, ResultRelInfo *target, KlusterModify *modify, KlusterCalls calls)
{
	const TriggerDesc *triggers = target->ri_TrigDesc;

	if (state->operation == CMD_DELETE)
		return triggers != NULL && triggers->trig_delete_before_row;
	modify->assigned = assigned_columns(state, target);
	if (triggers == NULL || !triggers->trig_update_before_row)
	{
		if (checks_before_lock(target, calls))
			modify->unlocked =
				ExecInitExtraTupleSlot(modify->estate, RelationGetDescr(modify->relation), &TTSOpsVirtual);
		return false;
	}
	if (bms_overlap_list(modify->protected, modify->assigned))
		modify->candidates->locker->strength = LCS_FORUPDATE;
	return true;
}

/* A partition that was pruned has no scan. */
void
kluster_find_candidates(ModifyTableState *state)
{
	ListCell *cell;

	foreach(cell, kluster_scans_of(state->ps.state))
	{
		const KlusterScan *scan = lfirst(cell);

		if (scan->candidates != NULL && scan->candidates->locker->is_for_change)
		{
			const ResultRelInfo *target =
				state->ps.state->es_result_relations[((Scan *) scan->node->ss.ps.plan)->scanrelid - 1];

			((KlusterModify *) target->ri_FdwState)->candidates = scan->candidates;
		}
	}
}

void
kluster_lock_before_change(ModifyTableState *state, KlusterCalls calls)
{
	PlanState *below = outerPlanState(state);
	KlusterLockStep step = {KLUSTER_LOCKED_ROWS, want_row, pass_row, state};
	bool is_needed = false;
	bool has_triggers = false;

	kluster_find_candidates(state);
	for (int i = 0; i < state->mt_nrels; i++)
		if (locking(&state->resultRelInfo[i]) != NULL)
		{
			is_needed = true;
			has_triggers |=
				prepare_target(state, &state->resultRelInfo[i], locking(&state->resultRelInfo[i]), calls);
		}
	if (!is_needed)
		return;
	/* These could tell that values were computed before their turn, as by currval(). */
	if (calls.volatiles > 0 || ((has_triggers || ((ModifyTable *) state->ps.plan)->returningLists != NIL) &&
								kluster_node_effects(below).is_volatile))
		step.most_rows = 1;
	if ((step.most_rows == 1 || has_triggers) && !kluster_is_read_ahead(below) &&
		kluster_lock_in_scans(below))
		step.want = NULL;
	kluster_add_lock_step(below, &step);
}
