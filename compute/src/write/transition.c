/*
 * transition.c: rows for the transition tables of triggers.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "commands/trigger.h"
#include "executor/executor.h"
#include "utils/rel.h"

#include "write/transition.h"

/* PostgreSQL reads these flags after each row. */
static void
hide(TransitionCaptureState *capture)
{
	capture->tcs_insert_new_table = false;
	capture->tcs_update_old_table = false;
	capture->tcs_update_new_table = false;
	capture->tcs_delete_old_table = false;
}

static void
show(TransitionCaptureState *capture, const TriggerDesc *triggers)
{
	capture->tcs_insert_new_table = triggers->trig_insert_new_table;
	capture->tcs_update_old_table = triggers->trig_update_old_table;
	capture->tcs_update_new_table = triggers->trig_update_new_table;
	capture->tcs_delete_old_table = triggers->trig_delete_old_table;
}

/* PostgreSQL would not collect the rows of its own tables while the flags are hidden. */
static void
refuse_mixed_tables(const ModifyTableState *owner)
{
	for (int i = 0; i < owner->mt_nrels; i++)
		if (owner->resultRelInfo[i].ri_RelationDesc != NULL &&
			owner->resultRelInfo[i].ri_RelationDesc->rd_rel->relkind == RELKIND_RELATION)
			ereport(
				ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg(
					 "table \"%s\" is on the compute node, and cannot be changed together with sharded tables "
					 "whose triggers have transition tables",
					 RelationGetRelationName(owner->resultRelInfo[i].ri_RelationDesc))));
}

/* `before`: NULL for an INSERT; `after`: NULL for a DELETE, or for a moved row that a trigger has dropped. */
static void
store(TransitionCaptureState *capture, KlusterModify *modify, ResultRelInfo *target, HeapTuple before,
	  TupleTableSlot *after)
{
	TupleTableSlot *routed = capture->tcs_original_insert_tuple;
	ResultRelInfo plain;

	refuse_mixed_tables(modify->owner);
	/* PostgreSQL keeps these in the target, so that they are made only once. */
	(void) ExecGetChildToRootMap(target);
	(void) ExecGetTriggerOldSlot(modify->estate, target);
	/* Neither a foreign table nor one with triggers, so PostgreSQL only stores the rows. */
	plain = *target;
	plain.ri_FdwRoutine = NULL;
	plain.ri_TrigDesc = NULL;
	show(capture, modify->owner->rootResultRelInfo->ri_TrigDesc);
	capture->tcs_original_insert_tuple = NULL;
	if (before == NULL)
		ExecARInsertTriggers(modify->estate, &plain, after, NIL, capture);
	else if (after == NULL && modify->owner->operation != CMD_UPDATE)
		ExecARDeleteTriggers(modify->estate, &plain, NULL, before, capture, false);
	else
		ExecARUpdateTriggers(modify->estate, &plain, NULL, NULL, NULL, before, after, NIL, capture, false);
	capture->tcs_original_insert_tuple = routed;
	hide(capture);
}

void
kluster_capture_insert(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *row)
{
	TransitionCaptureState *capture = modify->owner->mt_transition_capture;

	/* An UPDATE that moves a row collects it itself. */
	if (capture != NULL && modify->owner->operation != CMD_UPDATE)
		store(capture, modify, target, NULL, row);
}

HeapTupleData
kluster_former_row(const KlusterModify *modify, const ResultRelInfo *target, TupleTableSlot *plan_slot)
{
	HeapTupleData row;
	bool is_null;

	if (!AttributeNumberIsValid(modify->identity->whole_row))
		elog(ERROR, "the plan does not deliver the former row");
	row.t_data =
		DatumGetHeapTupleHeader(ExecGetJunkAttribute(plan_slot, modify->identity->whole_row, &is_null));
	row.t_len = HeapTupleHeaderGetDatumLength(row.t_data);
	row.t_tableOid = RelationGetRelid(target->ri_RelationDesc);
	ItemPointerSetInvalid(&row.t_self);
	return row;
}

void
kluster_capture_change(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *plan_slot,
					   TupleTableSlot *after)
{
	TransitionCaptureState *capture = modify->owner->mt_transition_capture;
	HeapTupleData before;

	if (capture == NULL)
		return;
	before = kluster_former_row(modify, target, plan_slot);
	store(capture, modify, target, &before, after);
}

void
kluster_capture_upsert(KlusterModify *modify, ResultRelInfo *target, HeapTuple before, TupleTableSlot *after)
{
	if (modify->owner->mt_oc_transition_capture != NULL)
		store(modify->owner->mt_oc_transition_capture, modify, target, before, after);
	/* PostgreSQL treats the row as a new one afterwards. */
	if (modify->owner->mt_transition_capture != NULL)
		hide(modify->owner->mt_transition_capture);
}
