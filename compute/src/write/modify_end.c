/*
 * modify_end.c: sends the deferred changes of a statement and waits for the answers, before PostgreSQL runs
 * its AFTER triggers. So the triggers see all changes, and cannot catch errors of the statement.
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/executor.h"
#include "lib/ilist.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "table/table_shape.h"
#include "write/batch.h"
#include "write/keys/key_order.h"
#include "write/keys/key_rivals.h"
#include "write/modify.h"
#include "write/modify_state.h"
#include "write/pending.h"
#include "constraints/deferred_key.h"
#include "constraints/reference_log.h"
#include "write/sending/journal.h"

/* A statement keeps about this number of values in memory, unless it stores duplicates. */
#define MANY_VALUES 10000

/*
 * The tables of all running statements that collect rows, or get other values in deferrable keys. Tables with collected
 * rows are in the order of their first rows.
 */
static dlist_head kept = DLIST_STATIC_INIT(kept);

static void
forget(void *argument)
{
	dlist_delete(&((KlusterModify *) argument)->link);
}

void
kluster_keep_modify(KlusterModify *modify)
{
	dlist_push_tail(&kept, &modify->link);
	modify->forget.func = forget;
	modify->forget.arg = modify;
	MemoryContextRegisterResetCallback(modify->estate->es_query_cxt, &modify->forget);
}

List *
kluster_outer_modifies(const EState *estate, Oid relid)
{
	List *outer = NIL;
	dlist_iter at;

	dlist_foreach(at, &kept)
	{
		KlusterModify *modify = dlist_container(KlusterModify, link, at.cur);

		if (modify->estate != estate && modify->batch != NULL &&
			modify->running_in != InvalidSubTransactionId && RelationGetRelid(modify->relation) == relid &&
			kluster_is_managed(relid))
			outer = lappend(outer, modify);
	}
	return outer;
}

bool
kluster_is_being_changed(Oid relid)
{
	dlist_iter at;

	dlist_foreach(at, &kept)
	{
		const KlusterModify *modify = dlist_container(KlusterModify, link, at.cur);

		if (modify->running_in != InvalidSubTransactionId && RelationGetRelid(modify->relation) == relid)
			return true;
	}
	return false;
}

void
kluster_begin_waiting(KlusterModify *modify)
{
	dlist_move_tail(&kept, &modify->link);
}

static bool
has_new_rows(const KlusterModify *modify)
{
	return modify->collects && modify->rows > 0 && !modify->is_sending;
}

static void
send_collected(KlusterModify *modify)
{
	if (has_new_rows(modify))
		(void) kluster_send_rows(modify);
	kluster_send_batch(modify->batch);
}

/* Gives each shard the rows that have waited longest for it. A second statement for one shard would leave the others idle while it waits. */
static void
send_round(const EState *estate)
{
	List *served = NIL;
	dlist_iter at;

	dlist_foreach(at, &kept)
	{
		KlusterModify *modify = dlist_container(KlusterModify, link, at.cur);

		if (modify->estate != estate || !has_new_rows(modify) ||
			list_member_oid(served, modify->table->shard))
			continue;
		served = lappend_oid(served, modify->table->shard);
		(void) kluster_send_rows(modify);
	}
	list_free(served);
}

void
kluster_send_waiting(EState *estate, KlusterModify *last)
{
	dlist_iter at;

	/* All that wait are then partitions of one table, whose order counts only within a shard. */
	if (last != NULL && last->batch == NULL && has_new_rows(last) &&
		(estate->es_plannedstmt == NULL || !estate->es_plannedstmt->hasModifyingCTE))
	{
		while (has_new_rows(last))
			send_round(estate);
		return;
	}
	dlist_foreach(at, &kept)
	{
		KlusterModify *modify = dlist_container(KlusterModify, link, at.cur);

		if (modify->estate == estate)
			send_collected(modify);
		if (modify == last)
			return;
	}
}

void
kluster_send_interfering(KlusterModify *modify)
{
	const PlannedStmt *statement = modify->estate->es_plannedstmt;
	dlist_iter at;

	if (statement == NULL || !statement->hasModifyingCTE)
		return;
	dlist_foreach(at, &kept)
	{
		KlusterModify *other = dlist_container(KlusterModify, link, at.cur);

		/* Among new rows the order of the first ones is enough. */
		if (other->estate == modify->estate && other->owner != modify->owner &&
			(kluster_batch_waits(other->batch) || (modify->batch != NULL && has_new_rows(other))) &&
			RelationGetRelid(modify->relation) == RelationGetRelid(other->relation))
			kluster_send_waiting(modify->estate, other);
	}
}

void
kluster_send_collected(EState *estate)
{
	dlist_iter at;

	dlist_foreach(at, &kept)
	{
		KlusterModify *modify = dlist_container(KlusterModify, link, at.cur);

		if (modify->estate == estate)
			send_collected(modify);
	}
}

void
kluster_await_rows(EState *estate)
{
	dlist_iter at;

	dlist_foreach(at, &kept)
	{
		KlusterModify *modify = dlist_container(KlusterModify, link, at.cur);

		if (modify->estate != estate || !modify->unanswered)
			continue;
		kluster_await_change(modify->table->shard);
		modify->unanswered = false;
	}
}

static void
check_early(KlusterModify *modify, const List *keys)
{
	MemoryContext caller = MemoryContextSwitchTo(modify->scratch);

	kluster_probe_in_turn(modify->estate, keys, false);
	kluster_forget_unique_keys(keys);
	MemoryContextSwitchTo(caller);
	MemoryContextReset(modify->scratch);
}

void
kluster_check_upserted_keys(KlusterModify *modify)
{
	List *keys = NIL;
	dlist_iter at;

	if (!kluster_has_journal(modify->estate))
		return;
	dlist_foreach(at, &kept)
	{
		const KlusterModify *other = dlist_container(KlusterModify, link, at.cur);

		if (other->owner == modify->owner && other->upsert != NULL)
			keys = list_concat(keys, kluster_undecided_keys(other->written_keys, 1));
	}
	if (keys == NIL)
		return;
	kluster_await_rows(modify->estate);
	check_early(modify, keys);
	list_free(keys);
}

void
kluster_limit_written_keys(KlusterModify *modify)
{
	List *keys = modify->defers ? NIL : kluster_undecided_keys(modify->written_keys, MANY_VALUES);

	if (keys == NIL)
		return;
	if (kluster_batch_waits(modify->batch))
		kluster_send_waiting(modify->estate, modify);
	kluster_await_change(modify->table->shard);
	modify->unanswered = false;
	check_early(modify, keys);
}

void
kluster_finish_changes(EState *estate)
{
	List *keys = NIL;
	dlist_iter at;

	kluster_check_pending(estate);
	kluster_send_pending(estate);
	kluster_await_rows(estate);
	/* After the rows of all tables, because a statement can remove a duplicate in another part of it. */
	dlist_foreach(at, &kept)
	{
		KlusterModify *modify = dlist_container(KlusterModify, link, at.cur);

		if (modify->estate != estate)
			continue;
		modify->running_in = InvalidSubTransactionId;
		keys = list_concat(keys, modify->written_keys);
	}
	kluster_check_key_order(estate);
	if (keys != NIL)
		kluster_probe_in_turn(estate, keys, true);
	kluster_check_written_keys(keys);
	list_free(keys);
	kluster_enforce_references(estate);
}

void
kluster_execute_rest(EState *estate)
{
	MemoryContext caller = MemoryContextSwitchTo(estate->es_query_cxt);
	ListCell *cell;

	estate->es_direction = ForwardScanDirection;
	foreach(cell, estate->es_auxmodifytables)
	{
		TupleTableSlot *slot;

		do
		{
			ResetPerTupleExprContext(estate);
			slot = ExecProcNode((PlanState *) lfirst(cell));
		} while (!TupIsNull(slot));
	}
	MemoryContextSwitchTo(caller);
}
