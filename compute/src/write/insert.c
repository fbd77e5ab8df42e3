/*
 * insert.c: INSERT in batches, and COPY.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "catalog/partition.h"
#include "executor/executor.h"
#include "nodes/makefuncs.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "base/compat.h"
#include "constraints/after_trigger.h"
#include "constraints/index_guard.h"
#include "read/locking/stamps.h"
#include "read/row_digest.h"
#include "table/keys/key_form.h"
#include "write/changed_rows.h"
#include "write/global_insert.h"
#include "write/row_movement.h"
#include "write/sending/deferral.h"
#include "read/deparse.h"
#include "read/system_column.h"
#include "table/mirrors.h"
#include "table/table_shape.h"
#include "write/duplicates.h"
#include "write/inner_changes.h"
#include "write/modify.h"
#include "write/modify_state.h"
#include "base/quote.h"
#include "base/settings.h"
#include "write/pending.h"
#include "write/proposal.h"
#include "constraints/reference_log.h"
#include "write/transition.h"
#include "write/arbiter.h"
#include "write/batch.h"
#include "write/upsert.h"

/* Each row that a shard skips leaves a warning with the reason, and it keeps 1024 of them (max_error_count). */
#define MOST_SKIPPED_ROWS 1000

/* The index of a table for an index of a partitioned table above it, at any level; InvalidOid if there is none. */
static Oid
own_index(Relation relation, Oid index)
{
	ListCell *cell;

	foreach(cell, RelationGetIndexList(relation))
		if (lfirst_oid(cell) == index || (get_rel_relispartition(lfirst_oid(cell)) &&
										  list_member_oid(get_partition_ancestors(lfirst_oid(cell)), index)))
			return lfirst_oid(cell);
	return InvalidOid;
}

/* The keys named by ON CONFLICT (...). A partition has its own key for each key of its parent. */
static List *
arbiters_of(ModifyTable *plan, ResultRelInfo *target)
{
	List *arbiters = NIL;
	ListCell *cell;

	foreach(cell, plan->arbiterIndexes)
	{
		Oid index = own_index(target->ri_RelationDesc, lfirst_oid(cell));

		if (OidIsValid(index))
			arbiters = lappend_oid(arbiters, index);
	}
	return arbiters;
}

static KlusterConflicts *
conflicts_with(List *arbiters)
{
	KlusterConflicts *conflicts = palloc0(sizeof(KlusterConflicts));
	ListCell *cell;

	foreach(cell, arbiters)
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		conflicts->keys = lappend(conflicts->keys, kluster_remote_key_name(index));
		index_close(index, AccessShareLock);
	}
	return conflicts;
}

/* Is it a unique index for which MySQL finds duplicates? */
static bool
is_key_at_shard(Oid oid)
{
	Relation index = index_open(oid, AccessShareLock);
	KlusterEnforcer enforcer = kluster_enforcer(index);

	index_close(index, AccessShareLock);
	return enforcer == KLUSTER_BY_SHARD_KEY || enforcer == KLUSTER_BY_DIGEST;
}

/* Can the row with which another one conflicts be found by this index (arbiter.h)? In an earlier one, a search finds no NULL. */
static bool
is_searchable(Oid arbiter)
{
	Relation index = index_open(arbiter, AccessShareLock);
	bool searchable = index->rd_index->indisunique &&
					  !(index->rd_index->indnullsnotdistinct && kluster_is_earlier_index(arbiter));

	index_close(index, AccessShareLock);
	return searchable;
}

static void
check_arbiter(Oid arbiter)
{
	if (!is_searchable(arbiter))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("ON CONFLICT DO UPDATE is not supported with the NULLS NOT DISTINCT index \"%s\"",
						get_rel_name(arbiter)),
				 errhint("An earlier version has created the index. Run REINDEX INDEX for it.")));
}

/* `arbiters`: NIL for all keys. */
static void
refuse_deferrable_arbiters(Relation relation, const List *arbiters)
{
	ListCell *cell;

	foreach(cell, kluster_deferrable_keys(relation))
	{
		const KlusterDeferrableKey *key = lfirst(cell);

		if (key->deferrable && (arbiters == NIL || list_member_oid(arbiters, key->index)))
			ereport(
				ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg(
					 "ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters"),
				 errtableconstraint(relation, key->name)));
	}
}

/* Prepares the searches of KlusterConflicts, if the table has other unique keys than the arbiters. */
static void
prepare_searches(KlusterModify *modify, const List *arbiters)
{
	bool has_others = false;
	ListCell *cell;

	foreach(cell, arbiters == NIL ? NIL : RelationGetIndexList(modify->relation))
		has_others =
			has_others || (!list_member_oid(arbiters, lfirst_oid(cell)) && is_key_at_shard(lfirst_oid(cell)));
	foreach(cell, has_others ? arbiters : NIL)
		if (is_key_at_shard(lfirst_oid(cell)) && is_searchable(lfirst_oid(cell)))
			modify->searched = lappend(modify->searched, kluster_begin_arbiter(modify, lfirst_oid(cell)));
}

/* Prepares the conditions of KlusterConflicts, if each row that the shard skips can be traced to its conflict. */
static void
prepare_conditions(KlusterModify *modify, List *arbiters)
{
	List *unique = NIL;
	ListCell *cell;

	foreach(cell, arbiters != NIL ? arbiters : RelationGetIndexList(modify->relation))
		if (is_key_at_shard(lfirst_oid(cell)))
			unique = lappend_oid(unique, lfirst_oid(cell));
	foreach(cell, unique)
		if (!is_searchable(lfirst_oid(cell)))
			return;
	foreach(cell, unique)
		modify->compared = lappend(modify->compared, kluster_begin_arbiter(modify, lfirst_oid(cell)));
}

/*
 * One key is enough for DO NOTHING: a duplicate in another one leaves the proposals undecided. The last one is taken, because the values of
 * a primary key are often new anyway.
 */
static void
prepare_searcher(KlusterModify *modify, List *arbiters)
{
	Oid chosen = InvalidOid;
	ListCell *cell;

	foreach(cell, arbiters != NIL ? arbiters : RelationGetIndexList(modify->relation))
		if (is_key_at_shard(lfirst_oid(cell)) && is_searchable(lfirst_oid(cell)))
			chosen = lfirst_oid(cell);
	if (OidIsValid(chosen) && modify->written_keys == NIL)
		modify->searcher = kluster_begin_arbiter(modify, chosen);
}

static void
prepare_conflicts(KlusterModify *modify, ModifyTable *plan, ResultRelInfo *target)
{
	List *arbiters;

	if (plan == NULL || plan->onConflictAction == ONCONFLICT_NONE)
		return;
	arbiters = arbiters_of(plan, target);
	refuse_deferrable_arbiters(modify->relation, arbiters);
	modify->conflicts = conflicts_with(arbiters);
	modify->arbiters = arbiters;
	prepare_searches(modify, arbiters);
	if (plan->onConflictAction != ONCONFLICT_UPDATE)
	{
		if (kluster_has_proposals(plan))
			prepare_searcher(modify, arbiters);
		prepare_conditions(modify, arbiters);
		return;
	}
	if (arbiters == NIL)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("table \"%s\" has no key for ON CONFLICT DO UPDATE",
							   RelationGetRelationName(target->ri_RelationDesc))));
	for (int i = 0; i < list_length(arbiters); i++)
		check_arbiter(list_nth_oid(arbiters, i));
	modify->upsert = kluster_begin_upsert(modify, target, arbiters);
}

static void
start_text(KlusterModify *modify, StringInfo out, const char *verb)
{
	ListCell *cell;

	initStringInfo(out);
	appendStringInfoString(out, verb);
	kluster_append_table(out, modify->table);
	appendStringInfoString(out, " (");
	foreach(cell, modify->columns)
	{
		if (foreach_current_index(cell) > 0)
			appendStringInfoChar(out, ',');
		kluster_append_identifier(out, ((KlusterWrittenColumn *) lfirst(cell))->name);
	}
	if (modify->table->has_stamps)
		appendStringInfo(out, "%s`" KLUSTER_BIRTH "`,`" KLUSTER_ROW_VERSION "`",
						 modify->columns == NIL ? "" : ",");
	appendStringInfoString(out, ") VALUES ");
}

void
kluster_prepare_insert(KlusterModify *modify, ModifyTable *plan, ResultRelInfo *target)
{
	bool is_merge = plan != NULL && plan->operation == CMD_MERGE;

	prepare_conflicts(modify, plan, target);
	kluster_prepare_global_keys(modify, plan);
	if (plan != NULL && (plan->operation == CMD_INSERT || (is_merge && target->ri_FdwState == NULL)) &&
		modify->upsert == NULL && modify->references != NIL)
		modify->early = kluster_take_early_triggers(target);
	kluster_begin_stored_rows(modify);

	modify->returns_header = kluster_returns_header(plan);
	/*
	 * Rows are not collected if there are triggers, which must see the earlier rows, or if conflicts must be
	 * counted.
	 */
	modify->collects = !modify->has_triggers && modify->conflicts == NULL && modify->settled_keys == NIL &&
					   (plan == NULL || plan->operation == CMD_INSERT);
	/* A single row would also end the batches of the other actions. Triggers get the rows by pending.h. */
	modify->collects |= is_merge;
	if (is_merge && target->ri_FdwState != NULL)
		modify->earlier = ((KlusterModify *) target->ri_FdwState)->batch;
	modify->first =
		MakeSingleTupleTableSlot(CreateTupleDescCopy(RelationGetDescr(modify->relation)), &TTSOpsVirtual);
	modify->sent =
		MakeSingleTupleTableSlot(CreateTupleDescCopy(RelationGetDescr(modify->relation)), &TTSOpsVirtual);
	kluster_keep_modify(modify);
	start_text(modify, &modify->insert, modify->conflicts != NULL ? "INSERT IGNORE INTO " : "INSERT INTO ");
	if (modify->searcher != NULL)
		start_text(modify, &modify->claim, "INSERT INTO ");
}

/* After a BEFORE trigger, COPY would refuse a row that belongs into another part. So it gets bounds that accept every row. */
static void
swap_bounds(ResultRelInfo *target)
{
	KlusterModify *modify = kluster_inserter(target);
	ExprState *shown = target->ri_PartitionCheckExpr;

	if (!modify->hides_bounds)
		return;
	target->ri_PartitionCheckExpr = modify->other_bounds;
	modify->other_bounds = shown;
}

/* For rows that are inserted through a partitioned table or by COPY. */
void
kluster_begin_insert(ModifyTableState *state, ResultRelInfo *target)
{
	ModifyTable *plan = (ModifyTable *) state->ps.plan;
	MemoryContext caller = MemoryContextSwitchTo(state->ps.state->es_query_cxt);
	KlusterModify *modify;

	if (plan == NULL)
		kluster_begin_copy(state->ps.state);
	if (target->ri_RootResultRelInfo != NULL)
		kluster_note_partition(state, target);
	kluster_check_returning(plan, RelationGetRelid(target->ri_RelationDesc));
	kluster_check_transition_layouts(state, target);
	modify = kluster_new_modify(state->ps.state, target,
								kluster_inserted_columns(target->ri_RelationDesc, state->ps.state));
	modify->owner = state;
	kluster_prepare_insert(modify, plan, target);
	if (target->ri_FdwState == NULL)
		target->ri_FdwState = modify;
	else
		((KlusterModify *) target->ri_FdwState)->inserter = modify;
	modify->hides_bounds = plan == NULL && target->ri_RootResultRelInfo != NULL &&
						   target->ri_TrigDesc != NULL && target->ri_TrigDesc->trig_insert_before_row;
	if (modify->hides_bounds)
		modify->other_bounds = ExecPrepareCheck(list_make1(makeBoolConst(true, false)), modify->estate);
	swap_bounds(target);
	MemoryContextSwitchTo(caller);
}

KlusterModify *
kluster_inserter(ResultRelInfo *target)
{
	KlusterModify *modify = target->ri_FdwState;

	return modify->inserter != NULL ? modify->inserter : modify;
}

int
kluster_batch_rows(ResultRelInfo *target)
{
	TriggerDesc *triggers = target->ri_TrigDesc;
	KlusterModify *modify = target->ri_FdwState;

	if ((modify != NULL && (modify->upsert != NULL || modify->settled_keys != NIL)) ||
		target->ri_onConflict != NULL || target->ri_projectReturning != NULL ||
		target->ri_WithCheckOptions != NIL ||
		(triggers != NULL && (triggers->trig_insert_before_row || triggers->trig_insert_after_row)))
		return 1;
	/*
	 * Rows must be inserted one by one, because it must be known for each whether it existed already
	 * (targets.c, transition.c), or whether another new one excludes it.
	 */
	if (modify != NULL && modify->conflicts != NULL &&
		(modify->owner->mt_transition_capture != NULL || modify->written_keys != NIL ||
		 modify->outer != NIL || kluster_guards_need_rows(modify->guards, NULL, false) ||
		 (modify->table->shard == KLUSTER_ALL_SHARDS && kluster_some_are_filling())))
		return 1;
	return kluster_batch_size;
}

int
kluster_copied_rows(ResultRelInfo *target)
{
	if (target->ri_FdwState != NULL &&
		(kluster_inserter(target)->collects || !kluster_may_batch(kluster_inserter(target)->estate)))
		return 1;
	return kluster_batch_rows(target);
}

/*
 * A row can conflict in several arbiters, and each of them is enough. Empty if no row can conflict in them, for example because
 * of a NULL.
 */
static char *
search_text(KlusterModify *modify, TupleTableSlot *slot)
{
	StringInfoData sql;
	ListCell *cell;

	initStringInfo(&sql);
	foreach(cell, modify->searched)
	{
		KlusterArbiter *arbiter = lfirst(cell);

		if (kluster_make_key(modify, arbiter, slot))
			appendStringInfo(&sql, "%s(SELECT 1 FROM %s%s%s)", sql.len == 0 ? "" : " UNION ALL ",
							 arbiter->table, arbiter->key.data,
							 modify->upsert != NULL ? " FOR UPDATE" : " FOR SHARE");
	}
	return sql.data;
}

static void
add_search(KlusterModify *modify, TupleTableSlot *slot)
{
	char *sql;

	if (modify->searched == NIL)
		return;
	sql = search_text(modify, slot);
	MemoryContextSwitchTo(GetMemoryChunkContext(modify->conflicts));
	modify->conflicts->searches = lappend(modify->conflicts->searches, pstrdup(sql));
	MemoryContextSwitchTo(modify->scratch);
}

static void
add_conditions(KlusterModify *modify, TupleTableSlot *slot)
{
	List *texts = NIL;
	ListCell *cell;

	if (modify->compared == NIL || !IsolationUsesXactSnapshot())
		return;
	foreach(cell, modify->compared)
	{
		KlusterArbiter *arbiter = lfirst(cell);

		if (!kluster_make_key(modify, arbiter, slot))
			continue;
		MemoryContextSwitchTo(GetMemoryChunkContext(modify->conflicts));
		texts = lappend(texts, pstrdup(arbiter->key.data));
		MemoryContextSwitchTo(modify->scratch);
	}
	MemoryContextSwitchTo(GetMemoryChunkContext(modify->conflicts));
	modify->conflicts->conditions = lappend(modify->conflicts->conditions, texts);
	MemoryContextSwitchTo(modify->scratch);
}

static void
forget_searches(KlusterConflicts *conflicts)
{
	ListCell *cell;

	list_free_deep(conflicts->searches);
	conflicts->searches = NIL;
	foreach(cell, conflicts->conditions)
		list_free_deep(lfirst(cell));
	list_free(conflicts->conditions);
	conflicts->conditions = NIL;
}

/* Early triggers precede the checks of its keys, and with ON CONFLICT only the answer tells whether they fire. */
static bool
logs_when_stored(const KlusterModify *modify)
{
	return modify->conflicts != NULL && modify->early != NULL && modify->early->trig_insert_after_row;
}

void
kluster_pass_new_row(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *row)
{
	kluster_capture_insert(modify, target, row);
	if (!logs_when_stored(modify))
		return;
	kluster_queue_early_triggers(modify->early, modify->owner, target, NULL, row);
	kluster_log_change(modify->references, NULL, row);
}

static void
append_row(KlusterModify *modify, StringInfo start, TupleTableSlot *slot)
{
	MemoryContext caller = MemoryContextSwitchTo(modify->scratch);
	StringInfo out = &modify->statement;
	ListCell *cell;

	slot_getallattrs(slot);
	/* The function of an index can run a query, which asks for the rows. */
	modify->is_sending = true;
	if (modify->rows == 0)
	{
		kluster_begin_waiting(modify);
		ExecCopySlot(modify->first, slot);
		appendBinaryStringInfo(out, start->data, start->len);
	}
	else
		appendStringInfoChar(out, ',');
	appendStringInfoChar(out, '(');
	foreach(cell, modify->columns)
	{
		if (foreach_current_index(cell) > 0)
			appendStringInfoChar(out, ',');
		kluster_append_written(out, lfirst(cell), slot);
	}
	if (modify->table->has_stamps)
		appendStringInfo(out, "%s%s,%u", modify->columns == NIL ? "" : ",",
						 modify->birth != NULL ? modify->birth : psprintf(INT64_FORMAT, kluster_new_birth()),
						 kluster_own_version());
	appendStringInfoChar(out, ')');
	add_search(modify, slot);
	add_conditions(modify, slot);
	kluster_add_written_keys(modify->is_revocable ? modify->later_keys : modify->written_keys, slot);
	if (!logs_when_stored(modify))
		kluster_log_change(modify->references, NULL, slot);
	modify->rows++;
	modify->is_sending = false;
	MemoryContextSwitchTo(caller);
	MemoryContextReset(modify->scratch);
}

static KlusterReplay
replay_of(const KlusterModify *modify)
{
	if (modify->conflicts != NULL || modify->is_revocable)
		return KLUSTER_NO_REPLAY;
	return kluster_has_global_values(modify->written_keys) ? KLUSTER_NEEDS_REPLAY : KLUSTER_ALLOWS_REPLAY;
}

uint64
kluster_send_rows(KlusterModify *modify)
{
	uint64 stored = modify->rows;
	KlusterChange change = {
		.shard = modify->table->shard,
		.relation = RelationGetRelid(modify->relation),
		.operation = CMD_INSERT,
		.estate = modify->estate,
		.sql = modify->statement.data,
		.row = modify->rows == 1 ? modify->first : NULL,
		.conflicts = modify->conflicts,
		.rows = modify->rows,
		.is_revocable = modify->is_revocable,
		.references = modify->references,
		.replay = replay_of(modify),
	};

	modify->is_sending = true;
	kluster_send_batch(modify->earlier);
	if (modify->rows > 0)
		kluster_before_change(modify);
	if (modify->rows > 0 && modify->defers)
		kluster_defer(modify->estate, &change);
	else if (modify->rows > 0 && (modify->conflicts != NULL || modify->is_revocable))
		stored = kluster_change(&change);
	else if (modify->rows > 0)
	{
		TupleTableSlot *free_slot = modify->sent;

		kluster_change_later(&change);
		modify->unanswered = true;
		/* The shard executes the statement while the next rows are prepared; an error is raised later. */
		modify->sent = modify->first;
		modify->first = free_slot;
	}
	resetStringInfo(&modify->statement);
	if (modify->conflicts != NULL)
		forget_searches(modify->conflicts);
	modify->rows = 0;
	modify->is_sending = false;
	kluster_limit_written_keys(modify);
	return stored;
}

static uint64
send_row(KlusterModify *modify, TupleTableSlot *row)
{
	uint64 stored;

	append_row(modify, &modify->insert, row);
	stored = kluster_send_rows(modify);
	kluster_await_change(modify->table->shard);
	return stored;
}

/* `is_attempt`: a duplicate makes the statement fail. Otherwise it is skipped. */
static uint64
send_locking(KlusterModify *modify, bool is_attempt)
{
	const char *column = ((KlusterWrittenColumn *) linitial(modify->columns))->name;
	KlusterChange change = {
		.shard = modify->table->shard,
		.relation = RelationGetRelid(modify->relation),
		.operation = CMD_INSERT,
		.estate = modify->estate,
		.row = modify->rows == 1 ? modify->first : NULL,
		.locks_duplicate = !is_attempt,
		.arbiters = modify->conflicts->keys,
		.is_attempt = is_attempt,
		.is_revocable = modify->is_revocable,
	};
	uint64 stored;

	if (!is_attempt)
		kluster_append_duplicate_lock(&modify->statement, column);
	/* For DO NOTHING the shared lock of a plain INSERT is enough. */
	else if (modify->upsert != NULL)
		kluster_append_duplicate_failure(&modify->statement, column);
	change.sql = modify->statement.data;
	stored = kluster_change(&change);
	kluster_forget_attempt(modify);
	return stored;
}

static uint64
send_claim(KlusterModify *modify, TupleTableSlot *row)
{
	append_row(modify, &modify->claim, row);
	return send_locking(modify, false);
}

static uint64
store_single(KlusterModify *modify, TupleTableSlot *row, uint64 (*send)(KlusterModify *, TupleTableSlot *))
{
	MemoryContext caller;
	uint64 stored;

	modify->rival = NULL;
	if (modify->settled_keys != NIL)
		kluster_before_change(modify);
	if (modify->settled_keys == NIL || modify->defers)
		return send(modify, row);
	caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(modify->estate));
	kluster_check_upserted_keys(modify);
	modify->is_revocable = true;
	stored = send(modify, row);
	for (int attempt = 0; stored > 0 && !kluster_keep_new_row(modify, row, attempt); attempt++)
		stored = modify->rival != NULL || kluster_has_rival_in_own_part(modify, row) ? 0 : send(modify, row);
	modify->is_revocable = false;
	MemoryContextSwitchTo(caller);
	return stored;
}

uint64
kluster_insert_row(KlusterModify *modify, TupleTableSlot *row)
{
	return store_single(modify, row, send_row);
}

uint64
kluster_claim_row(KlusterModify *modify, TupleTableSlot *row)
{
	return store_single(modify, row, send_claim);
}

static bool
is_full(KlusterModify *modify)
{
	return modify->rows >= kluster_batch_size ||
		   (modify->conflicts != NULL && modify->rows >= MOST_SKIPPED_ROWS) ||
		   modify->statement.len >= KLUSTER_STATEMENT_BYTES;
}

bool
kluster_add_to_attempt(KlusterModify *modify, TupleTableSlot *row)
{
	append_row(modify, &modify->claim, row);
	return is_full(modify);
}

void
kluster_forget_attempt(KlusterModify *modify)
{
	resetStringInfo(&modify->statement);
	forget_searches(modify->conflicts);
	modify->rows = 0;
}

bool
kluster_attempt_rows(KlusterModify *modify)
{
	return send_locking(modify, true) > 0;
}

/* Does a constraint of the compute node forbid the row, so that ON CONFLICT DO NOTHING skips it? */
static bool
is_excluded(KlusterModify *modify, TupleTableSlot *slot)
{
	MemoryContext caller;
	bool excluded;

	if (modify->conflicts == NULL || modify->written_keys == NIL)
		return false;
	kluster_before_change(modify);
	caller = MemoryContextSwitchTo(modify->scratch);
	excluded = kluster_must_skip(modify->written_keys, modify->arbiters, slot, " FOR SHARE") ||
			   kluster_find_rival(modify, slot) != NULL;
	MemoryContextSwitchTo(caller);
	MemoryContextReset(modify->scratch);
	return excluded;
}

void
kluster_check_new_row(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *row)
{
	kluster_check_policies(modify, target, row,
						   modify->owner->operation == CMD_UPDATE || modify->birth != NULL
							   ? WCO_RLS_UPDATE_CHECK
							   : WCO_RLS_INSERT_CHECK);
	kluster_check_row(modify, target, row, modify->estate);
}

static TupleTableSlot *
store_row(EState *estate, ResultRelInfo *target, TupleTableSlot *slot)
{
	KlusterModify *modify = kluster_inserter(target);
	const KlusterModify *first = target->ri_FdwState;
	KlusterFate fate = modify->proposal == NULL ? KLUSTER_UNDECIDED : modify->proposal->fate;
	bool exists = fate == KLUSTER_EXISTS;

	if (modify->proposal == NULL)
		kluster_check_new_row(modify, target, slot);
	if (modify->upsert != NULL)
		return kluster_upsert(modify, target, slot);
	if (fate == KLUSTER_UNDECIDED)
		kluster_find_duplicates(modify, &slot, 1, &exists);
	if (exists || is_excluded(modify, slot))
		return NULL;
	/* Without ON CONFLICT the row will be stored, so these can precede the checks of its keys. */
	if (modify->has_triggers && modify->conflicts == NULL)
	{
		kluster_capture_insert(modify, target, slot);
		kluster_queue_early_triggers(first->early, first->owner, target, NULL, slot);
	}
	if (!modify->collects)
	{
		if (fate != KLUSTER_STORED && kluster_insert_row(modify, slot) == 0)
			return NULL;
		if (modify->conflicts != NULL)
			kluster_pass_new_row(modify, target, slot);
		return slot;
	}
	kluster_send_interfering(modify);
	append_row(modify, &modify->insert, slot);
	if (is_full(modify))
		kluster_send_waiting(estate, modify);
	return slot;
}

/* A BEFORE trigger may have changed the distribution column. PostgreSQL goes on with the part that it has chosen before. */
static TupleTableSlot *
store_in_right_part(EState *estate, ResultRelInfo *target, TupleTableSlot *slot)
{
	KlusterModify *modify = kluster_inserter(target);
	MemoryContext caller;
	TupleTableSlot *row = slot;
	TupleTableSlot *stored;
	ResultRelInfo *part;

	if (target->ri_TrigDesc == NULL || !target->ri_TrigDesc->trig_insert_before_row)
		return store_row(estate, target, slot);
	part = kluster_other_part(modify->owner, target, &row);
	if (part == NULL)
		return store_row(estate, target, slot);
	kluster_inserter(part)->moved_to = RelationGetRelid(part->ri_RelationDesc);
	kluster_inserter(part)->birth = modify->birth;
	stored = store_row(estate, part, row);
	kluster_inserter(part)->birth = NULL;
	kluster_return_from(modify, target, kluster_inserter(part)->moved_to);
	if (modify->upsert != NULL && modify->upsert->has_insert_triggers)
		target->ri_TrigDesc->trig_insert_after_row = stored == row;
	if (stored == NULL)
		return NULL;
	kluster_note_stored(kluster_inserter(part), stored);
	caller = MemoryContextSwitchTo(GetPerTupleMemoryContext(estate));
	stored = stored == row ? slot : kluster_row_for(target, RelationGetDescr(part->ri_RelationDesc), stored);
	MemoryContextSwitchTo(caller);
	return stored;
}

TupleTableSlot *
kluster_insert(EState *estate, ResultRelInfo *target, TupleTableSlot *slot, TupleTableSlot *plan_slot)
{
	TupleTableSlot *stored;
	TupleTableSlot *returned;

	kluster_inserter(target)->moved_to = InvalidOid;
	swap_bounds(target);
	stored = store_in_right_part(estate, target, slot);
	swap_bounds(target);
	kluster_inserter(target)->proposal = NULL;
	if (stored != NULL)
		kluster_note_stored(kluster_inserter(target), stored);
	if (stored == slot)
		kluster_pass_guards(kluster_inserter(target)->guards, slot, NULL, estate);
	if (stored == NULL || !kluster_inserter(target)->returns_header)
		return stored;
	/* As in PostgreSQL, a row that ON CONFLICT has updated keeps the lock of this transaction. */
	returned = ExecCopySlot(ExecGetReturningSlot(estate, target), stored);
	HeapTupleHeaderSetXmax(ExecFetchSlotHeapTuple(returned, true, NULL)->t_data,
						   stored == slot ? InvalidTransactionId : GetCurrentTransactionId());
	kluster_show_version(returned, kluster_own_version());
	return returned;
}

/*
 * Can the searches still tell what has become of each row, if this one is sent with those that wait? The rows must differ in
 * each arbiter, or all be in none. `seen`: has the earlier keys.
 */
static bool
stays_traceable(KlusterModify *modify, HTAB *seen, TupleTableSlot *slot)
{
	MemoryContext caller = MemoryContextSwitchTo(modify->scratch);
	const List *waiting = modify->conflicts->searches;
	bool is_empty = true;
	bool is_new = true;
	ListCell *cell;

	foreach(cell, modify->searched)
	{
		KlusterArbiter *arbiter = lfirst(cell);
		const char *key;

		if (!kluster_make_key(modify, arbiter, slot))
			continue;
		key = psprintf("%d%s", foreach_current_index(cell), arbiter->key.data);
		is_empty = false;
		is_new &= kluster_note(seen, key, (int) strlen(key));
	}
	MemoryContextSwitchTo(caller);
	MemoryContextReset(modify->scratch);
	return waiting == NIL || (is_new && is_empty == (*(const char *) linitial(waiting) == '\0'));
}

TupleTableSlot **
kluster_insert_batch(EState *estate, ResultRelInfo *target, TupleTableSlot **slots,
					 TupleTableSlot **plan_slots, int *count)
{
	KlusterModify *modify = target->ri_FdwState;
	HTAB *seen = modify->searched == NIL ? NULL : kluster_make_digests();
	bool *exists = palloc0(sizeof(bool) * *count);
	uint64 stored = 0;

	for (int i = 0; i < *count; i++)
		kluster_check_row(modify, target, slots[i], estate);
	kluster_find_duplicates(modify, slots, *count, exists);
	for (int i = 0; i < *count; i++)
	{
		if (exists[i])
			continue;
		if (seen != NULL && !stays_traceable(modify, seen, slots[i]))
			stored += kluster_send_rows(modify);
		append_row(modify, &modify->insert, slots[i]);
		kluster_pass_guards(modify->guards, slots[i], NULL, estate);
		kluster_note_inner_row(modify->outer, slots[i]);
		kluster_capture_insert(modify, target, slots[i]);
		if (is_full(modify))
			stored += kluster_send_rows(modify);
	}
	stored += kluster_send_rows(modify);
	hash_destroy(seen);
	pfree(exists);
	*count = (int) stored;
	return stored > 0 ? slots : NULL;
}
