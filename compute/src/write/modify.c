/*
 * modify.c: UPDATE and DELETE of rows that the compute node has read, and functions that INSERT uses too.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "catalog/partition.h"
#include "commands/trigger.h"
#include "executor/executor.h"
#include "executor/nodeModifyTable.h"
#include "nodes/makefuncs.h"
#include "optimizer/inherit.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/plancat.h"
#include "parser/parsetree.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "constraints/after_trigger.h"
#include "constraints/index_guard.h"
#include "read/locking/stamps.h"
#include "table/table_shape.h"
#include "table/shown/whole_oid.h"
#include "write/batch.h"
#include "write/changed_rows.h"
#include "write/sending/deferral.h"
#include "read/joins/explain_work.h"
#include "read/deparse.h"
#include "write/inner_changes.h"
#include "write/keys/key_order.h"
#include "write/modify.h"
#include "write/modify_state.h"
#include "base/quote.h"
#include "read/row_identity.h"
#include "write/pending.h"
#include "constraints/reference_log.h"
#include "write/row_movement.h"
#include "read/scan.h"
#include "read/system_column.h"
#include "base/settings.h"
#include "write/stored_row.h"
#include "write/sending/targets.h"
#include "write/transition.h"

static List *
all_columns(Relation relation)
{
	List *columns = NIL;

	for (int i = 0; i < RelationGetDescr(relation)->natts; i++)
		if (!TupleDescAttr(RelationGetDescr(relation), i)->attisdropped)
			columns = lappend_int(columns, i + 1);
	return columns;
}

static List *
updated_columns(const Bitmapset *updated, Relation relation)
{
	List *columns = NIL;
	int column = -1;

	/* A trigger may change any column. */
	if (relation->trigdesc != NULL && relation->trigdesc->trig_update_before_row)
		return all_columns(relation);
	while ((column = bms_next_member(updated, column)) >= 0)
		if (column + FirstLowInvalidHeapAttributeNumber > 0)
			columns = lappend_int(columns, column + FirstLowInvalidHeapAttributeNumber);
	return columns;
}

List *
kluster_plan_modify(PlannerInfo *root, ModifyTable *plan, Index table, int subplan)
{
	Relation relation = table_open(planner_rt_fetch(table, root)->relid, NoLock);
	List *columns = NIL;

	if (plan->operation == CMD_UPDATE)
		columns = updated_columns(get_rel_all_updated_cols(root, find_base_rel(root, table)), relation);
	table_close(relation, NoLock);
	return list_make1(columns);
}

static List *
begin_written_keys(const KlusterModify *modify)
{
	const Bitmapset *stored = kluster_stored_attributes(modify->columns);
	AttrNumber *attributes = palloc(sizeof(AttrNumber) * (bms_num_members(stored) + 1));
	int count = 0;

	for (int number = -1; (number = bms_next_member(stored, number)) >= 0;)
		attributes[count++] = (AttrNumber) number;
	return kluster_begin_written_keys(modify->relation, attributes, count);
}

KlusterModify *
kluster_new_modify(EState *estate, ResultRelInfo *target, List *columns)
{
	KlusterModify *modify = palloc0(sizeof(KlusterModify));

	modify->estate = estate;
	modify->relation = target->ri_RelationDesc;
	modify->table = kluster_table(RelationGetRelid(modify->relation));
	modify->whole_oid = kluster_whole_oid_for(modify->relation);
	modify->has_triggers = target->ri_TrigDesc != NULL || (target->ri_RootResultRelInfo != NULL &&
														   target->ri_RootResultRelInfo->ri_TrigDesc != NULL);
	modify->has_update_triggers = target->ri_TrigDesc != NULL && target->ri_TrigDesc->trig_update_after_row;
	modify->scratch = AllocSetContextCreate(CurrentMemoryContext, "kluster modify", ALLOCSET_DEFAULT_SIZES);
	initStringInfo(&modify->statement);
	modify->columns = columns;
	modify->written_keys = begin_written_keys(modify);
	modify->references = kluster_begin_references(estate, modify->relation);
	modify->guards = columns == NIL ? NIL : kluster_index_guards(modify->relation);
	modify->outer = kluster_outer_modifies(estate, RelationGetRelid(modify->relation));
	modify->running_in = GetCurrentSubTransactionId();
	kluster_give_triggers_whole_oids(target->ri_TrigDesc, RelationGetRelid(modify->relation));
	kluster_take_after_triggers(estate, target);
	kluster_take_before_triggers(estate, target);
	kluster_begin_changing(estate);
	return modify;
}

/* Not a part of the plan, which can be older than an index. */
static List *
written_columns(const ModifyTableState *state, ResultRelInfo *target, const List *attributes)
{
	Relation relation = target->ri_RelationDesc;
	Bitmapset *assigned = NULL;
	const ListCell *cell;

	if (state->operation == CMD_INSERT)
		return kluster_inserted_columns(relation, state->ps.state);
	if (state->operation == CMD_MERGE)
		attributes = updated_columns(ExecGetAllUpdatedCols(target, state->ps.state), relation);
	foreach(cell, attributes)
		assigned = bms_add_member(assigned, lfirst_int(cell));
	return kluster_updated_columns(relation, assigned, state->ps.state);
}

void
kluster_begin_modify(ModifyTableState *state, ResultRelInfo *target, List *private, int subplan, int flags)
{
	Plan *below = outerPlanState(state)->plan;
	KlusterModify *modify;

	if (flags & EXEC_FLAG_EXPLAIN_ONLY)
		return;
	kluster_check_returning((ModifyTable *) state->ps.plan, RelationGetRelid(target->ri_RelationDesc));
	kluster_check_transition_layouts(state, target);
	modify = kluster_new_modify(state->ps.state, target, written_columns(state, target, linitial(private)));
	modify->returns_header = kluster_returns_header((ModifyTable *) state->ps.plan);
	modify->state = state;
	modify->owner = state;
	target->ri_FdwState = modify;
	if (state->operation == CMD_INSERT)
		kluster_prepare_insert(modify, (ModifyTable *) state->ps.plan, target);
	else
	{
		modify->identity = kluster_identity(modify->relation, modify->table, below->targetlist);
		/* Of other tables, only the shard knows how many rows a key identifies. */
		if (kluster_is_managed(RelationGetRelid(modify->relation)))
			modify->batch = kluster_begin_batch(modify);
		modify->collects = modify->batch != NULL;
		kluster_keep_modify(modify);
	}
	if (state->operation != CMD_INSERT)
		modify->early = kluster_take_early_triggers(target);
	if (state->operation != CMD_INSERT &&
		(state->operation == CMD_MERGE || !IsA(below, ForeignScan) || ((Scan *) below)->scanrelid == 0 ||
		 modify->estate->es_plannedstmt->hasModifyingCTE))
		modify->changed = kluster_changed_rows(modify->estate, RelationGetRelid(modify->relation));
	if (state->operation == CMD_UPDATE || state->operation == CMD_MERGE)
		kluster_begin_stored_rows(modify);
}

/* PostgreSQL has computed the generated columns with the OID of the part. */
static void
show_whole_oid(const KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *row)
{
	if (!OidIsValid(modify->whole_oid))
		return;
	row->tts_tableOid = modify->whole_oid;
	if (modify->relation->rd_att->constr->has_generated_stored)
		ExecComputeStoredGenerated(target, modify->estate, row, CMD_INSERT);
}

void
kluster_check_policies(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *row, WCOKind kind)
{
	Oid own = row->tts_tableOid;

	if (target->ri_WithCheckOptions == NIL)
		return;
	if (kind != WCO_RLS_CONFLICT_CHECK && kind != KLUSTER_VIEW_CONFLICT_CHECK)
		show_whole_oid(modify, target, row);
	ExecWithCheckOptions(kind, target, row, modify->estate);
	row->tts_tableOid = own;
}

void
kluster_check_constraints(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *row, EState *estate)
{
	Oid own = row->tts_tableOid;

	if (modify->relation->rd_att->constr == NULL)
		return;
	show_whole_oid(modify, target, row);
	ExecConstraints(target, row, estate);
	row->tts_tableOid = own;
}

void
kluster_check_row(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *slot, EState *estate)
{
	kluster_check_constraints(modify, target, slot, estate);
	/*
	 * A row that was inserted through the partitioned table belongs here, unless a trigger of the partition
	 * has changed it.
	 */
	if (modify->relation->rd_rel->relispartition &&
		(target->ri_RootResultRelInfo == NULL ||
		 (target->ri_TrigDesc != NULL && target->ri_TrigDesc->trig_insert_before_row)))
		ExecPartitionCheck(target, slot, estate, true);
}

void
kluster_before_change(KlusterModify *modify)
{
	if (!modify->scans_started)
		modify->defers = kluster_must_defer(modify->estate, RelationGetRelid(modify->relation)) &&
						 modify->conflicts == NULL;
	modify->scans_started = true;
	kluster_check_pending(modify->estate);
	/* Collected rows keep their order among themselves (kluster_send_waiting). */
	if (!modify->collects)
		kluster_send_collected(modify->estate);
	if (!modify->defers)
		kluster_send_deferred(modify->estate);
}

/*
 * Sets `statement` to the condition for the row. Returns false if this statement has already changed the row, which must
 * happen only once.
 */
static bool
identify_row(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *plan_slot)
{
	StringInfo condition = &modify->statement;
	HeapTupleData before;

	resetStringInfo(condition);
	appendStringInfoString(condition, " WHERE ");
	kluster_append_identity(condition, modify->identity, plan_slot);
	if (modify->changed != NULL && !modify->identity->whole &&
		!kluster_set_add(modify->changed, condition->data, condition->len))
		return false;
	if (AttributeNumberIsValid(modify->identity->whole_row) && kluster_has_inner_changes(modify))
	{
		before = kluster_former_row(modify, target, plan_slot);
		kluster_require_unchanged(modify, modify->owner->operation, condition->data, &before);
	}
	else if (modify->inner != NULL)
		kluster_require_unchanged(modify, modify->owner->operation, condition->data, NULL);
	kluster_note_inner_change(modify->outer, condition->data);
	return true;
}

static char *
change_text(const KlusterModify *modify, TupleTableSlot *row)
{
	StringInfoData sql;
	const ListCell *cell;

	initStringInfo(&sql);
	appendStringInfoString(&sql, row == NULL ? "DELETE FROM " : "UPDATE ");
	kluster_append_table(&sql, modify->table);
	foreach(cell, row == NULL ? NIL : modify->columns)
	{
		appendStringInfoString(&sql, foreach_current_index(cell) == 0 ? " SET " : ", ");
		kluster_append_assignment(&sql, lfirst(cell), row);
	}
	appendStringInfoString(&sql, modify->statement.data);
	return sql.data;
}

/* For a table without batches; false if the row does not exist any more. */
static bool
send_change(KlusterModify *modify, TupleTableSlot *row)
{
	char *sql = change_text(modify, row);
	KlusterChange change = {
		.shard = modify->table->shard,
		.relation = RelationGetRelid(modify->relation),
		.operation = row == NULL ? CMD_DELETE : CMD_UPDATE,
		.estate = modify->estate,
		.sql = sql,
		.names_key = true,
		.row = row,
		.rows = 1,
	};
	uint64 affected = 1;

	if (modify->defers)
		kluster_defer(modify->estate, &change);
	else
		affected = kluster_change(&change);
	kluster_require_one_row(change.relation, affected);
	return affected > 0;
}

static void
collect_change(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *plan_slot, TupleTableSlot *after)
{
	KlusterRowChange change = {modify->statement.data + strlen(" WHERE "), after, NULL};
	HeapTupleData before;

	if (after != NULL)
	{
		before = kluster_former_row(modify, target, plan_slot);
		change.changed = kluster_changed_columns(modify, &before, after);
	}
	kluster_collect_change(modify->batch, &change);
}

/*
 * Updates the row from the subplan, or deletes it if `after` is NULL. Returns false if it does not exist any more, or this
 * statement has already changed it.
 */
static bool
change_row(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *plan_slot, TupleTableSlot *after)
{
	MemoryContext caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(modify->estate));
	bool is_changed = identify_row(modify, target, plan_slot);

	/* Without columns to change, the row still counts as updated. */
	if (is_changed && (after == NULL || modify->columns != NIL))
	{
		kluster_before_change(modify);
		if (modify->batch != NULL)
			collect_change(modify, target, plan_slot, after);
		else
			is_changed = send_change(modify, after);
	}
	MemoryContextSwitchTo(caller);
	return is_changed;
}

/* `after`: NULL for a DELETE. */
static void
log_references(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *plan_slot, TupleTableSlot *after)
{
	const List *logs = modify->references;
	HeapTupleData before;
	bool has_early = modify->early != NULL && (after != NULL || modify->early->trig_delete_after_row);

	if (!has_early && (logs == NIL || (after == NULL && !kluster_is_referenced(logs))))
		return;
	before = kluster_former_row(modify, target, plan_slot);
	kluster_queue_early_triggers(modify->early, modify->owner, target, &before, after);
	kluster_log_change(logs, &before, after);
}

static int
key_orders(const KlusterModify *modify)
{
	bool is_referenced = kluster_is_referenced(modify->references);

	if (modify->owner->operation != CMD_MERGE)
		return KLUSTER_ORDER_OF_VALUES | (is_referenced ? KLUSTER_REAL_ORDER : 0);
	if (is_referenced || modify->estate->es_plannedstmt->hasModifyingCTE)
		return KLUSTER_REAL_ORDER;
	return KLUSTER_REAL_ORDER | KLUSTER_ORDER_OF_VALUES | KLUSTER_EITHER_ORDER;
}

static void
note_key_change(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *after)
{
	MemoryContext caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(modify->estate));

	if (!kluster_has_inner_changes(modify))
		kluster_note_key_change(&modify->owner->ps, modify->written_keys, target->ri_oldTupleSlot, after,
								key_orders(modify));
	MemoryContextSwitchTo(caller);
}

/* `row`: the copy of `slot` for the other part. PostgreSQL fires the triggers for UPDATE. */
static TupleTableSlot *
move_to_part(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *slot, TupleTableSlot *plan_slot,
			 ResultRelInfo *part, TupleTableSlot *row)
{
	HeapTupleData before = {0};

	if (modify->early != NULL || modify->references != NIL)
		before = kluster_former_row(modify, target, plan_slot);
	if (!change_row(modify, target, plan_slot, NULL))
		return NULL;
	note_key_change(modify, target, slot);
	kluster_queue_early_triggers(modify->early, modify->owner, target, &before, slot);
	/* First, because an action can change the reference that the new part is going to check. */
	kluster_log_move(modify->references, &before, slot,
					 RelationGetRelid(target->ri_RootResultRelInfo->ri_RelationDesc));
	kluster_store_updated(modify, target, part, row);
	kluster_capture_change(modify, target, plan_slot, slot);
	return slot;
}

/*
 * Moves a row that now belongs to another partition. For triggers this is a DELETE and an INSERT, and no UPDATE except for
 * those that run before it.
 */
static TupleTableSlot *
move_row(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *slot, TupleTableSlot *plan_slot)
{
	TriggerDesc *triggers = target->ri_TrigDesc;
	HeapTupleData before = {0};
	TupleTableSlot *row = slot;
	ResultRelInfo *part = kluster_other_part(modify->owner, target, &row);
	bool is_stored;

	if (part != NULL)
		return move_to_part(modify, target, slot, plan_slot, part, row);
	if (triggers != NULL || modify->references != NIL)
		before = kluster_former_row(modify, target, plan_slot);
	if (triggers != NULL)
	{
		triggers->trig_update_after_row = false;
		if (triggers->trig_delete_before_row && !kluster_fire_before_delete(modify->estate, target, &before))
			return NULL;
	}
	if (!change_row(modify, target, plan_slot, NULL))
		return NULL;
	kluster_queue_early_triggers(modify->early, modify->owner, target, &before, NULL);
	if (triggers != NULL)
		ExecARDeleteTriggers(modify->estate, target, NULL, &before, NULL, false);
	is_stored = kluster_store_moved(modify, target, slot);
	/* In a MERGE that also holds for transition tables. */
	kluster_capture_change(modify, target, plan_slot,
						   is_stored && modify->owner->operation == CMD_UPDATE ? slot : NULL);
	kluster_log_move(modify->references, &before, is_stored ? slot : NULL,
					 RelationGetRelid(target->ri_RootResultRelInfo->ri_RelationDesc));
	return is_stored ? slot : NULL;
}

static void
check_indexes(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *plan_slot, TupleTableSlot *after)
{
	MemoryContext caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(modify->estate));
	HeapTupleData before = kluster_former_row(modify, target, plan_slot);
	const Bitmapset *changed = kluster_changed_columns(modify, &before, after);

	if (changed != NULL)
		kluster_pass_guards(modify->guards, after, changed, modify->estate);
	if (!kluster_has_inner_changes(modify))
		kluster_check_former_keys(modify->written_keys, target->ri_oldTupleSlot, changed);
	note_key_change(modify, target, after);
	kluster_add_changed_keys(modify->written_keys, after, changed);
	MemoryContextSwitchTo(caller);
}

/* PostgreSQL gives a foreign table its rows in slots for heap tuples. */
static TupleTableSlot *
with_version(const KlusterModify *modify, TupleTableSlot *row, TransactionId version)
{
	if (row != NULL && modify->returns_header)
		kluster_show_version(row, version);
	return row;
}

TupleTableSlot *
kluster_update(EState *estate, ResultRelInfo *target, TupleTableSlot *slot, TupleTableSlot *plan_slot)
{
	KlusterModify *modify = target->ri_FdwState;
	MemoryContext caller;

	modify->moved_to = InvalidOid;
	/* PostgreSQL reads its own copy of this flag after the row. */
	if (modify->has_update_triggers)
		target->ri_TrigDesc->trig_update_after_row = true;
	caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(estate));
	if (modify->relation->rd_rel->relispartition && !ExecPartitionCheck(target, slot, estate, false) &&
		target->ri_RootResultRelInfo != NULL)
	{
		MemoryContextSwitchTo(caller);
		/* The other partition checks the policies, after its triggers. */
		return with_version(modify, move_row(modify, target, slot, plan_slot), kluster_own_version());
	}
	kluster_check_policies(modify, target, slot, WCO_RLS_UPDATE_CHECK);
	kluster_check_row(modify, target, slot, estate);
	MemoryContextSwitchTo(caller);
	if (!change_row(modify, target, plan_slot, slot))
		return NULL;
	if (modify->written_keys != NIL || modify->guards != NIL)
		check_indexes(modify, target, plan_slot, slot);
	kluster_note_stored(modify, slot);
	kluster_capture_change(modify, target, plan_slot, slot);
	log_references(modify, target, plan_slot, slot);
	kluster_limit_written_keys(modify);
	return with_version(modify, slot, kluster_own_version());
}

/* With RETURNING, the subplan has read the whole row. */
static void
store_deleted_row(KlusterModify *modify, TupleTableSlot *slot, TupleTableSlot *plan_slot)
{
	bool is_null;
	Datum row;

	if (!AttributeNumberIsValid(modify->identity->whole_row))
		return;
	row = ExecGetJunkAttribute(plan_slot, modify->identity->whole_row, &is_null);
	if (!is_null)
		ExecStoreHeapTupleDatum(row, slot);
}

TupleTableSlot *
kluster_delete(EState *estate, ResultRelInfo *target, TupleTableSlot *slot, TupleTableSlot *plan_slot)
{
	KlusterModify *modify = target->ri_FdwState;

	if (!change_row(modify, target, plan_slot, NULL))
		return NULL;
	kluster_capture_change(modify, target, plan_slot, NULL);
	log_references(modify, target, plan_slot, NULL);
	store_deleted_row(modify, slot, plan_slot);
	return modify->candidates == NULL ? slot : with_version(modify, slot, modify->identity->locked->version);
}

void
kluster_end_modify(EState *estate, ResultRelInfo *target)
{
	KLUSTER_ASSERT(!kluster_has_turns_left(estate));
	/* Only needed for COPY; otherwise everything was sent already. */
	if (target->ri_FdwState == NULL)
		return;
	kluster_finish_changes(estate);
	kluster_end_routing(((KlusterModify *) target->ri_FdwState)->owner);
}

void
kluster_explain_modify(ModifyTableState *state, ResultRelInfo *target, List *private, int subplan,
					   ExplainState *explain)
{
	KlusterTable *table = kluster_table(RelationGetRelid(target->ri_RelationDesc));

	ExplainPropertyText("Shard", table->shard == KLUSTER_ALL_SHARDS ? "all" : psprintf("%u", table->shard),
						explain);
	if (state->operation == CMD_INSERT)
		ExplainPropertyInteger("Batch Size", NULL, kluster_batch_rows(target), explain);
	kluster_explain_work(kluster_meter_of(RelationGetRelid(target->ri_RelationDesc)), explain);
}
