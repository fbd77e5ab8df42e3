/*
 * upsert.c: INSERT ... ON CONFLICT DO UPDATE.
 *
 * For each row, the existing row with the same values in the conflict columns is searched and locked. If
 * there is one, PostgreSQL evaluates WHERE and SET with it and with the proposed row, and its update is
 * collected (batch.h). Otherwise the row is inserted. If another session has inserted it meanwhile, everything
 * starts again. MySQL's ON DUPLICATE KEY UPDATE cannot be used: it reacts to any unique key, and evaluates
 * the expressions itself.
 *
 * The search comes first, even if most rows are new, because it uses the requested key, while an INSERT fails
 * because of whichever key is checked first. The INSERT also locks an existing row of another session, so the
 * next search finds it. If the search finds none, another key is in conflict, which is an error.
 *
 * If a statement has many rows, most of them are searched and inserted before they come here (proposal.h).
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/partition.h"
#include "commands/trigger.h"
#include "executor/executor.h"
#include "executor/nodeModifyTable.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "constraints/after_trigger.h"
#include "constraints/index_guard.h"
#include "constraints/violation.h"
#include "read/deparse.h"
#include "base/quote.h"
#include "read/locking/locker.h"
#include "read/snapshot_rows.h"
#include "remote/connections/footprint.h"
#include "remote/transactions/isolation.h"
#include "table/mirrors.h"
#include "table/table_shape.h"
#include "write/batch.h"
#include "write/changed_rows.h"
#include "constraints/reference_log.h"
#include "write/global_insert.h"
#include "write/inner_changes.h"
#include "write/keys/key_order.h"
#include "write/proposal.h"
#include "write/row_movement.h"
#include "write/stored_row.h"
#include "write/transition.h"
#include "write/upsert.h"

/* Maximum number of attempts while another session repeatedly inserts and deletes the row. */
#define MOST_ATTEMPTS 20

/* Asks with a copy: afterwards PostgreSQL 15 computes only the generated columns that the SET concerns, also for new rows. */
static bool
assigns_key(EState *estate, const ResultRelInfo *target)
{
	ResultRelInfo *copy = MemoryContextAlloc(estate->es_query_cxt, sizeof(ResultRelInfo));

	*copy = *target;
	return ExecUpdateLockMode(estate, copy) == LockTupleExclusive;
}

KlusterUpsert *
kluster_begin_upsert(KlusterModify *modify, ResultRelInfo *target, const List *arbiters)
{
	KlusterUpsert *upsert = palloc0(sizeof(KlusterUpsert));
	const ListCell *cell;

	modify->batch = kluster_begin_batch(modify);
	upsert->assigns_key = assigns_key(modify->estate, target);
	upsert->has_insert_triggers = target->ri_TrigDesc != NULL && target->ri_TrigDesc->trig_insert_after_row;
	foreach(cell, arbiters)
	{
		KlusterArbiter *arbiter = kluster_begin_arbiter(modify, lfirst_oid(cell));

		upsert->arbiters = lappend(upsert->arbiters, arbiter);
		/* A batch relies on the shard to refuse the duplicates of other indexes. One with a check has no batches. */
		if (modify->searcher == NULL || arbiter->check != NULL)
			modify->searcher = arbiter;
	}
	upsert->touched = kluster_changed_rows(modify->estate, RelationGetRelid(modify->relation));
	modify->early = kluster_take_early_triggers(target);
	return upsert;
}

/* A locking search in another index than the primary key would hold the entry there while it waits for the row. A row that is missed makes the INSERT fail. */
char *
kluster_existing_rows_text(KlusterModify *modify, const KlusterArbiter *arbiter, const char *condition)
{
	Oid relid = RelationGetRelid(modify->relation);
	KlusterRows rows = kluster_rows_of(relid, condition);

	if (!kluster_is_managed(relid) || arbiter->check != NULL)
		return psprintf("%s WHERE %s", rows.table, condition);
	if (strcmp(arbiter->index, "PRIMARY") == 0 || IsolationUsesXactSnapshot())
		return psprintf("%s FORCE INDEX (%s) WHERE %s", rows.table, kluster_identifier(arbiter->index),
						condition);
	return psprintf(
		"(SELECT %s FROM %s WHERE %s LIMIT %d) AS kluster_held STRAIGHT_JOIN %s FORCE INDEX (PRIMARY) USING (%s) WHERE %s",
		kluster_key_names(relid), arbiter->table, condition, PG_INT32_MAX, rows.table,
		kluster_key_names(relid), condition);
}

void
kluster_lock_assigned_keys(KlusterModify *modify, const char *condition)
{
	KlusterRowLocker *locker;
	KlusterFinder *finder;
	const List *rows;

	if (modify->upsert == NULL || !modify->upsert->assigns_key || !modify->table->has_key_lock)
		return;
	locker = kluster_row_locker(RelationGetRelid(modify->relation), "r0", LCS_FORUPDATE);
	finder = kluster_find_rows(locker, &(KlusterRowSearch){.condition = condition});
	while ((rows = kluster_next_found(finder)) != NIL)
		kluster_lock_rows(locker, rows);
}

static HeapTuple
lock_newest(KlusterModify *modify, const KlusterArbiter *arbiter)
{
	const char *condition = arbiter->key.data + strlen(" WHERE ");

	kluster_lock_assigned_keys(modify, condition);
	return kluster_lock_stored_row_in(modify, kluster_existing_rows_text(modify, arbiter, condition));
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
		KlusterValueReader *reader = kluster_read_keys(&rows);

		rows.condition = kluster_next_keys(reader);
	}
	if (rows.condition != NULL)
		row = kluster_lock_stored_row(modify, psprintf(" WHERE %s AND %s", rows.condition, condition));
	if (row != NULL)
	{
		(void) kluster_lock_unchanged(&rows, KLUSTER_LOCK_ROW, " FOR UPDATE");
		kluster_lock_assigned_keys(modify, rows.condition);
	}
	else if (has_conflicted && kluster_lock_stored_row(modify, key) != NULL)
		kluster_raise_concurrent_update();
	return row;
}

/* Locks and reads the row with the key; NULL if there is none. Further indexes of the shard are searched only after it has refused the row. */
static HeapTuple
find_existing(KlusterModify *modify, TupleTableSlot *proposed, bool has_conflicted)
{
	ListCell *cell;

	foreach(cell, modify->upsert->arbiters)
	{
		KlusterArbiter *arbiter = lfirst(cell);
		HeapTuple row;

		if ((foreach_current_index(cell) > 0 && !has_conflicted && arbiter->check == NULL) ||
			!kluster_make_key(modify, arbiter, proposed))
			continue;
		modify->upsert->arbiter = arbiter;
		kluster_require_snapshot(kluster_reading_shard(modify->table->shard));
		row = kluster_uses_snapshots() ? lock_in_snapshot(modify, arbiter->key.data, has_conflicted)
									   : lock_newest(modify, arbiter);
		if (row != NULL)
			return row;
	}
	return NULL;
}

static void
raise_second_time(void)
{
	ereport(
		ERROR,
		(errcode(ERRCODE_CARDINALITY_VIOLATION),
		 errmsg("ON CONFLICT DO UPDATE command cannot affect row a second time"),
		 errhint(
			 "Ensure that no rows proposed for insertion within the same command have duplicate constrained values.")));
}

/* " WHERE ...", as UPDATE and DELETE name the row. */
static char *
identity_of(KlusterModify *modify, HeapTuple existing, TupleTableSlot *before)
{
	if (!kluster_is_managed(RelationGetRelid(modify->relation)))
		return pstrdup(modify->upsert->arbiter->key.data);
	return kluster_stored_identity(modify, modify->stored_key, existing, before);
}

/* Where a changed row is stored. */
typedef struct Destination
{
	ResultRelInfo *part; /* NULL: it stays */
	TupleTableSlot *row; /* with the columns of that part */
} Destination;

static void
collect_update(KlusterModify *modify, HeapTuple existing, TupleTableSlot *before, TupleTableSlot *after,
			   Destination destination)
{
	KlusterRowChange change = {.after = after, .changed = kluster_changed_columns(modify, existing, after)};
	char *identity = identity_of(modify, existing, before);

	(void) kluster_set_add(modify->upsert->touched, identity, (int) strlen(identity));
	kluster_note_inner_change(modify->outer, identity);
	if (destination.part != NULL)
	{
		kluster_move_existing(modify, identity + strlen(" WHERE "), destination.part, destination.row);
		return;
	}
	kluster_add_changed_keys(modify->written_keys, after, change.changed);
	if (change.changed == NULL && !modify->table->has_stamps)
		return;
	if (change.changed != NULL)
		kluster_pass_guards(modify->guards, after, change.changed, modify->estate);
	change.condition = identity + strlen(" WHERE ");
	kluster_collect_change(modify->batch, &change);
}

static Destination
check_new_row(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *row)
{
	Destination destination = {NULL, row};

	row->tts_tableOid =
		OidIsValid(modify->whole_oid) ? modify->whole_oid : RelationGetRelid(modify->relation);
	/* All of them: PostgreSQL 15 keeps its first choice for the new rows of this partition. */
	if (modify->relation->rd_att->constr != NULL && modify->relation->rd_att->constr->has_generated_stored)
		ExecComputeStoredGenerated(target, modify->estate, row, CMD_INSERT);
	row->tts_tableOid = RelationGetRelid(modify->relation);
	destination.part = kluster_other_part(modify->owner, target, &destination.row);
	if (destination.part == NULL && modify->relation->rd_rel->relispartition &&
		!ExecPartitionCheck(target, row, modify->estate, false))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED), errmsg("invalid ON UPDATE specification"),
				 errdetail(
					 "The result tuple would appear in a different partition than the original tuple.")));
	kluster_check_policies(modify, target, row, WCO_RLS_UPDATE_CHECK);
	if (destination.part == NULL)
		kluster_check_row(modify, target, row, modify->estate);
	return destination;
}

static TupleTableSlot *
update_existing(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *proposed, HeapTuple existing)
{
	OnConflictSetState *set = target->ri_onConflict;
	ExprContext *context = set->oc_ProjInfo->pi_exprContext;
	const StringInfoData *key = &modify->upsert->arbiter->key;
	TupleTableSlot *after;
	HeapTuple before;
	Destination destination;

	ExecForceStoreHeapTuple(existing, set->oc_Existing, false);
	set->oc_Existing->tts_tableOid = RelationGetRelid(modify->relation);
	if (kluster_set_has(modify->upsert->touched, key->data, key->len) ||
		kluster_was_stored(modify, set->oc_Existing))
		raise_second_time();
	if (modify->inner != NULL &&
		(kluster_is_inner_change(modify, identity_of(modify, existing, set->oc_Existing)) ||
		 kluster_is_inner_change(modify, kluster_stored_text(modify, set->oc_Existing))))
		raise_second_time();
	/* Before the WHERE, whose functions must not see a row that a policy or a view hides. */
	kluster_check_policies(modify, target, set->oc_Existing, WCO_RLS_CONFLICT_CHECK);
	kluster_check_policies(modify, target, set->oc_Existing, KLUSTER_VIEW_CONFLICT_CHECK);
	context->ecxt_scantuple = set->oc_Existing;
	context->ecxt_innertuple = proposed;
	context->ecxt_outertuple = NULL;
	if (!ExecQual(set->oc_WhereClause, context))
		return NULL;
	after = ExecProject(set->oc_ProjInfo);
	/* SET can read a WITH query that changes the row first. */
	if (kluster_set_has(modify->upsert->touched, key->data, key->len) ||
		kluster_was_stored(modify, set->oc_Existing))
		return NULL;
	before = ExecFetchSlotHeapTuple(set->oc_Existing, false, NULL);
	before->t_tableOid = RelationGetRelid(modify->relation);
	if (target->ri_TrigDesc != NULL && target->ri_TrigDesc->trig_update_before_row &&
		!kluster_fire_before_update(modify->estate, target, before, after))
		return NULL;
	(void) kluster_set_add(modify->upsert->touched, key->data, key->len);
	if (kluster_has_inner_changes(modify))
		kluster_require_unchanged(modify, CMD_UPDATE, identity_of(modify, existing, set->oc_Existing),
								  before);
	destination = check_new_row(modify, target, after);
	/* In PostgreSQL that row would conflict with this one when its turn has come. */
	if (modify->proposal != NULL &&
		kluster_is_stored_later(modify->proposal,
								destination.part == NULL ? modify : destination.part->ri_FdwState,
								destination.row))
		raise_second_time();
	/* Its rows have an order, that of the proposals. */
	kluster_note_key_change(&modify->owner->ps,
							kluster_has_inner_changes(modify) ? NIL : modify->written_keys, set->oc_Existing,
							after, KLUSTER_REAL_ORDER);
	kluster_queue_early_triggers(modify->early, modify->owner, target, before, after);
	if (destination.part == NULL)
		kluster_log_change(modify->references, before, after);
	else
		kluster_log_move(modify->references, before, after,
						 RelationGetRelid(target->ri_RootResultRelInfo->ri_RelationDesc));
	/* After the log of a move, whose actions can change the reference that the new part is going to check. */
	collect_update(modify, existing, set->oc_Existing, after, destination);
	if (destination.part != NULL)
		kluster_return_from(modify, target, RelationGetRelid(destination.part->ri_RelationDesc));
	kluster_capture_upsert(modify, target, before, after);
	ExecARUpdateTriggers(modify->estate, target, NULL, NULL, NULL, before, after, NIL,
						 modify->owner->mt_oc_transition_capture, false);
	return after;
}

/* A row of another partition has the key. Returns false if it is gone; otherwise `*result` is like that of update_existing(). */
static bool
update_rival(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *proposed, TupleTableSlot *rival,
			 TupleTableSlot **result)
{
	Oid root = RelationGetRelid(modify->owner->rootResultRelInfo->ri_RelationDesc);
	ResultRelInfo *partition;
	KlusterModify *other;
	HeapTuple existing;

	if (!list_member_oid(get_partition_ancestors(rival->tts_tableOid), root))
		kluster_raise_duplicate(modify->relation, index_open(linitial_oid(modify->arbiters), AccessShareLock),
								NULL);
	partition = kluster_route_row(modify->owner, rival->tts_tupleDescriptor, &rival);
	other = partition->ri_FdwState;
	proposed = kluster_row_for(partition, RelationGetDescr(modify->relation), proposed);
	other->moved_to = RelationGetRelid(other->relation);
	kluster_before_change(other);
	existing = find_existing(other, proposed, true);
	if (existing == NULL)
		return false;
	*result = update_existing(other, partition, proposed, existing);
	if (*result == NULL)
		return true;
	kluster_note_stored(other, *result);
	*result = kluster_row_for(target, RelationGetDescr(other->relation), *result);
	kluster_return_from(modify, target, other->moved_to);
	return true;
}

static TupleTableSlot *
stored_as_new(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *proposed)
{
	ListCell *cell;

	kluster_pass_new_row(modify, target, proposed);
	foreach(cell, modify->upsert->arbiters)
	{
		KlusterArbiter *arbiter = lfirst(cell);

		if (kluster_make_key(modify, arbiter, proposed))
			(void) kluster_set_add(modify->upsert->touched, arbiter->key.data, arbiter->key.len);
	}
	return proposed;
}

static TupleTableSlot *
upsert_row(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *proposed)
{
	const KlusterProposal *proposal = modify->proposal;

	if (proposal != NULL && proposal->fate == KLUSTER_STORED)
		return stored_as_new(modify, target, proposed);
	if (proposal != NULL && proposal->fate == KLUSTER_EXISTS)
	{
		modify->upsert->arbiter = modify->searcher;
		(void) kluster_make_key(modify, modify->searcher, proposed);
		return update_existing(modify, target, proposed, proposal->existing);
	}
	kluster_before_change(modify);
	for (int attempt = 0; attempt < MOST_ATTEMPTS; attempt++)
	{
		KlusterConnection *connection =
			kluster_cached_connection(KLUSTER_DATA, kluster_reading_shard(modify->table->shard));
		bool is_first = !connection->holds_locks && !IsolationUsesXactSnapshot();
		HeapTuple existing = find_existing(modify, proposed, attempt > 0);
		TupleTableSlot *rival;
		TupleTableSlot *result;

		if (existing != NULL)
			return update_existing(modify, target, proposed, existing);
		rival = attempt > 0 && modify->rival != NULL ? modify->rival : kluster_find_rival(modify, proposed);
		if (rival != NULL && update_rival(modify, target, proposed, rival, &result))
			return result;
		connection->is_empty = is_first && rival == NULL && kluster_footprint(connection)->changes == NIL;
		/*
		 * kluster_claim_row() locks the conflicting row for the next search. If the search does not find it,
		 * a plain INSERT raises the error, unless another transaction was writing the key (KlusterConflicts.searches).
		 */
		if (attempt % 2 == 0 ? kluster_claim_row(modify, proposed) > 0
							 : kluster_insert_row(modify, proposed) > 0)
			return stored_as_new(modify, target, proposed);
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
