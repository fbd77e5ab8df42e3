/*
 * upsert.c: INSERT ... ON CONFLICT DO UPDATE.
 *
 * For each row, the existing row with the same values in the conflict columns is searched and locked. If
 * there is one, PostgreSQL evaluates WHERE and SET with it and with the proposed row, and it is updated by
 * the same key. Otherwise the row is inserted. If another session has inserted it meanwhile, everything
 * starts again. MySQL's ON DUPLICATE KEY UPDATE cannot be used: it reacts to any unique key, and evaluates
 * the expressions itself.
 *
 * The search comes first, even if most rows are new, because it uses the requested key, while an INSERT fails
 * because of whichever key is checked first. The INSERT also locks an existing row of another session, so the
 * next search finds it. If the search finds none, another key is in conflict, which is an error.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "commands/trigger.h"
#include "executor/executor.h"
#include "executor/nodeModifyTable.h"
#include "utils/datum.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "read/deparse.h"
#include "base/quote.h"
#include "read/snapshot_rows.h"
#include "remote/transactions/isolation.h"
#include "table/mirrors.h"
#include "write/arbiter.h"
#include "write/changed_rows.h"
#include "constraints/reference_log.h"
#include "write/stored_row.h"
#include "write/transition.h"
#include "write/unchecked.h"
#include "write/upsert.h"

/* Maximum number of attempts while another session repeatedly inserts and deletes the row. */
#define MOST_ATTEMPTS 20

typedef struct KlusterUpsert
{
	KlusterArbiter *arbiter;
	KlusterRowSet *touched;	  /* keys that this statement has stored */
	bool has_insert_triggers; /* AFTER ... FOR EACH ROW */
} KlusterUpsert;

KlusterUpsert *
kluster_begin_upsert(KlusterModify *modify, ResultRelInfo *target, Oid arbiter)
{
	KlusterUpsert *upsert = palloc0(sizeof(KlusterUpsert));

	upsert->has_insert_triggers = target->ri_TrigDesc != NULL && target->ri_TrigDesc->trig_insert_after_row;
	upsert->arbiter = kluster_begin_arbiter(modify, arbiter);
	upsert->touched = kluster_changed_rows(modify->estate, RelationGetRelid(modify->relation));
	modify->watched = kluster_begin_watched_references(modify->estate, modify->relation, CMD_UPDATE, false);
	return upsert;
}

/*
 * The existing row must be as in the snapshot. One that was deleted since does not conflict. `has_conflicted`: an INSERT has
 * found some row; a locking search without this hope would lock a gap.
 */
static HeapTuple
lock_in_snapshot(KlusterModify *modify, const char *key, bool has_conflicted)
{
	KlusterRows rows = kluster_rows_in(RelationGetRelid(modify->relation), key);
	const char *condition = rows.condition;
	HeapTuple row = NULL;

	if (kluster_has_row_keys(rows.relid))
	{
		KlusterValueReader *reader = kluster_read_keys(&rows, false);

		rows.condition = kluster_next_keys(reader);
	}
	if (rows.condition != NULL)
		row = kluster_lock_stored_row(modify, psprintf(" WHERE %s AND %s", rows.condition, condition));
	if (row != NULL)
		(void) kluster_lock_unchanged(&rows, KLUSTER_LOCK_ROW, " FOR UPDATE");
	else if (has_conflicted && kluster_lock_stored_row(modify, key) != NULL)
		kluster_raise_concurrent_update();
	return row;
}

/* Locks and reads the row with the key. */
static bool
find_existing(KlusterModify *modify, KlusterUpsert *upsert, TupleTableSlot *existing, bool has_conflicted)
{
	const char *key = upsert->arbiter->key.data;
	HeapTuple row;

	kluster_require_snapshot(kluster_reading_shard(modify->table->shard));
	row = kluster_uses_snapshots() ? lock_in_snapshot(modify, key, has_conflicted)
								   : kluster_lock_stored_row(modify, key);

	if (row == NULL)
		return false;
	ExecForceStoreHeapTuple(row, existing, false);
	existing->tts_tableOid = RelationGetRelid(modify->relation);
	return true;
}

static bool
is_changed(Form_pg_attribute column, TupleTableSlot *before, TupleTableSlot *after)
{
	bool was_null;
	bool is_null;
	Datum old = slot_getattr(before, column->attnum, &was_null);
	Datum new = slot_getattr(after, column->attnum, &is_null);

	if (was_null || is_null)
		return was_null != is_null;
	return !datum_image_eq(old, new, column->attbyval, column->attlen);
}

static Bitmapset *
changed_columns(TupleDesc description, TupleTableSlot *before, TupleTableSlot *after)
{
	Bitmapset *changed = NULL;

	for (int i = 0; i < description->natts; i++)
		if (!TupleDescAttr(description, i)->attisdropped &&
			is_changed(TupleDescAttr(description, i), before, after))
			changed = bms_add_member(changed, i + 1);
	return changed;
}

/* An UPDATE of the changed columns; NULL if nothing has changed. */
static char *
update_text(KlusterModify *modify, KlusterUpsert *upsert, TupleTableSlot *before, TupleTableSlot *after)
{
	Bitmapset *changed = changed_columns(RelationGetDescr(modify->relation), before, after);
	StringInfoData sql;
	bool changes = false;
	ListCell *cell;

	initStringInfo(&sql);
	appendStringInfo(&sql, "UPDATE %s", upsert->arbiter->table);
	foreach(cell, modify->columns)
	{
		const KlusterWrittenColumn *column = lfirst(cell);

		if (!bms_overlap(column->sources, changed))
			continue;
		appendStringInfoString(&sql, changes ? ", " : " SET ");
		changes = true;
		kluster_append_assignment(&sql, column, after);
	}
	appendBinaryStringInfo(&sql, upsert->arbiter->key.data, upsert->arbiter->key.len);
	return changes ? sql.data : NULL;
}

static void
check_new_row(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *row)
{
	if (modify->relation->rd_att->constr != NULL && modify->relation->rd_att->constr->has_generated_stored)
		ExecComputeStoredGenerated(target, modify->estate, row, CMD_UPDATE);
	if (modify->relation->rd_rel->relispartition && !ExecPartitionCheck(target, row, modify->estate, false))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED), errmsg("invalid ON UPDATE specification"),
				 errdetail(
					 "The result tuple would appear in a different partition than the original tuple.")));
	kluster_check_row(modify, target, row, modify->estate);
}

static TupleTableSlot *
update_existing(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *proposed)
{
	OnConflictSetState *set = target->ri_onConflict;
	ExprContext *context = set->oc_ProjInfo->pi_exprContext;
	KlusterChange change = {.shard = modify->table->shard,
							.relation = RelationGetRelid(modify->relation),
							.operation = CMD_UPDATE,
							.estate = modify->estate};
	const StringInfoData *key = &modify->upsert->arbiter->key;
	TupleTableSlot *after;
	HeapTuple before;
	bool unchecked;

	if (kluster_set_has(modify->upsert->touched, key->data, key->len) ||
		kluster_was_stored(modify, set->oc_Existing))
		ereport(
			ERROR,
			(errcode(ERRCODE_CARDINALITY_VIOLATION),
			 errmsg("ON CONFLICT DO UPDATE command cannot affect row a second time"),
			 errhint(
				 "Ensure that no rows proposed for insertion within the same command have duplicate constrained values.")));
	context->ecxt_scantuple = set->oc_Existing;
	context->ecxt_innertuple = proposed;
	context->ecxt_outertuple = NULL;
	if (!ExecQual(set->oc_WhereClause, context))
		return NULL;
	kluster_check_policies(modify, target, set->oc_Existing, WCO_RLS_CONFLICT_CHECK);
	after = ExecProject(set->oc_ProjInfo);
	/* SET can read a WITH query that changes the row first. */
	if (!kluster_set_add(modify->upsert->touched, key->data, key->len) ||
		kluster_was_stored(modify, set->oc_Existing))
		return NULL;
	before = ExecFetchSlotHeapTuple(set->oc_Existing, false, NULL);
	if (target->ri_TrigDesc != NULL && target->ri_TrigDesc->trig_update_before_row &&
		!kluster_fire_before_update(modify->estate, target, before, after))
		return NULL;
	if (kluster_has_inner_changes(modify))
		kluster_require_unchanged(modify, CMD_UPDATE, key->data, before);
	kluster_check_policies(modify, target, after, WCO_RLS_UPDATE_CHECK);
	check_new_row(modify, target, after);
	change.row = after;
	kluster_add_written_keys(modify->written_keys, after);
	change.sql = update_text(modify, modify->upsert, set->oc_Existing, after);
	unchecked = change.sql != NULL && kluster_takes_over_checks(modify->watched, before, after);
	if (unchecked)
		change.sql = kluster_unchecked_text(change.sql);
	if (change.sql != NULL)
		(void) kluster_change(&change);
	kluster_log_change(unchecked ? modify->watched : modify->references, before, after);
	kluster_capture_upsert(modify, target, before, after);
	ExecARUpdateTriggers(modify->estate, target, NULL, NULL, NULL, before, after, NIL, NULL, false);
	return after;
}

static TupleTableSlot *
stored_as_new(KlusterModify *modify, ResultRelInfo *target, bool has_key, TupleTableSlot *proposed)
{
	kluster_capture_insert(modify, target, proposed);
	/* The row has its identity only now. */
	if (modify->upsert->arbiter->check != NULL)
		has_key = kluster_make_key(modify, modify->upsert->arbiter, proposed);
	if (has_key)
		(void) kluster_set_add(modify->upsert->touched, modify->upsert->arbiter->key.data,
							   modify->upsert->arbiter->key.len);
	return proposed;
}

static TupleTableSlot *
upsert_row(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *proposed)
{
	KlusterUpsert *upsert = modify->upsert;
	bool has_key = kluster_make_key(modify, upsert->arbiter, proposed);

	kluster_before_change(modify);
	for (int attempt = 0; attempt < MOST_ATTEMPTS; attempt++)
	{
		if (has_key && find_existing(modify, upsert, target->ri_onConflict->oc_Existing, attempt > 0))
			return update_existing(modify, target, proposed);
		/*
		 * kluster_claim_row() locks the conflicting row for the next search. If the search does not find it,
		 * a plain INSERT raises the error.
		 */
		if (attempt % 2 == 0 ? kluster_claim_row(modify, proposed) > 0
							 : kluster_insert_row(modify, proposed) > 0)
			return stored_as_new(modify, target, has_key, proposed);
	}
	ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					errmsg("other sessions have inserted and deleted a row of table \"%s\" again and again",
						   RelationGetRelationName(modify->relation))));
}

TupleTableSlot *
kluster_upsert(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *proposed)
{
	MemoryContext caller;
	TupleTableSlot *stored;

	/* PostgreSQL does not support this for inserts into a foreign table: the old values would be NULL. */
	if (kluster_returns_old_row(target))
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("ON CONFLICT DO UPDATE of sharded table \"%s\" cannot return old values",
							   RelationGetRelationName(target->ri_RelationDesc))));
	caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(modify->estate));
	stored = upsert_row(modify, target, proposed);

	/* PostgreSQL treats every returned row as a new one, and reads its own copy of the trigger flags. */
	if (modify->upsert->has_insert_triggers)
		target->ri_TrigDesc->trig_insert_after_row = stored == proposed;
	MemoryContextSwitchTo(caller);
	return stored;
}
