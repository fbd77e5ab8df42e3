/* searched_change.c: an UPDATE or DELETE whose condition and values the shard computes. */
#include "postgres.h"

#include "access/xact.h"
#include "utils/memutils.h"

#include "base/quote.h"
#include "base/settings.h"
#include "read/covered_rows.h"
#include "read/consistent_read.h"
#include "read/locking/held_rows.h"
#include "read/locking/key_wait.h"
#include "read/locking/lock_plan.h"
#include "read/locking/lock_text.h"
#include "read/locking/stamps.h"
#include "read/row_digest.h"
#include "read/snapshot_rows.h"
#include "remote/connections/state.h"
#include "remote/transactions/isolation.h"
#include "remote/transactions/snapshot.h"
#include "table/layer.h"
#include "table/mirrors.h"
#include "table/table_shape.h"
#include "write/sending/change_text.h"
#include "write/sending/deferral.h"
#include "write/searched_change.h"

/* In bytes. A longer condition, such as a list of keys, is only sent again for rows that have changed. */
#define LONG_CONDITION 16384

/* NULL if no column of a key is assigned. Mappers assign all columns, also those that keep their values. */
static const char *
keeps_keys(const KlusterChange *change, const List *assigned)
{
	const Bitmapset *keys = kluster_protected_columns(change->relation);
	const KlusterChangeText *text =
		bms_overlap_list(keys, assigned) ? kluster_read_change(change->sql) : NULL;
	const char *condition = NULL;
	const ListCell *cell;

	foreach(cell, assigned)
		if (bms_is_member(lfirst_int(cell), keys))
		{
			const char *name = kluster_column_name(change->relation, (AttrNumber) lfirst_int(cell));
			const char *value =
				kluster_assigned_value(text,
									   kluster_written_name(change->relation, (AttrNumber) lfirst_int(cell)));

			condition = psprintf("%s%s(%s <=> (%s))", condition == NULL ? "" : condition,
								 condition == NULL ? "" : " AND ", kluster_identifier(name), value);
		}
	return condition;
}

static void
add_stamps(KlusterSearchedChange *searched, const List *assigned)
{
	const char *values = kluster_find_outside(searched->head, " SET ") + strlen(" SET ");
	const char *birth = "";

	searched->search.keeps_keys = keeps_keys(&searched->change, assigned);
	if (searched->search.keeps_keys != NULL)
		birth = psprintf("`" KLUSTER_BIRTH "` = IF(%s, " KLUSTER_BIRTH ", %s), ", searched->search.keeps_keys,
						 kluster_rebirth_text(searched->locker, NULL));
	searched->head = psprintf("%.*s%s%s, `" KLUSTER_ROW_VERSION "` = %u", (int) (values - searched->head),
							  searched->head, birth, values, kluster_own_version());
	searched->change.sql = psprintf("%s WHERE %s", searched->head, searched->search.condition);
}

KlusterSearchedChange *
kluster_begin_searched(const KlusterChange *change, const char *alias, const List *assigned)
{
	KlusterSearchedChange *searched = palloc0(sizeof(KlusterSearchedChange));
	const char *where = kluster_find_outside(change->sql, " WHERE ");

	searched->change = *change;
	/* The keys of a table that a user has mapped need not be unique. */
	if (alias == NULL || (!kluster_is_managed(change->relation) && !IsolationUsesXactSnapshot()))
		return searched;
	searched->head = pnstrdup(change->sql, where - change->sql);
	searched->search.condition = *where == '\0' ? "TRUE" : where + strlen(" WHERE ");
	searched->search.needs_newest = kluster_needs_newest_rows(change->estate);
	searched->locker =
		kluster_row_locker(change->relation, alias,
						   change->operation == CMD_DELETE ? LCS_FORUPDATE : LCS_FORNOKEYUPDATE);
	searched->locker->is_for_change = true;
	if (strlen(where) > LONG_CONDITION)
		searched->locker->fields = psprintf("%s.*", alias);
	if (change->operation == CMD_UPDATE && searched->locker->table->has_stamps)
		add_stamps(searched, assigned);
	kluster_require_snapshot(searched->locker->shard);
	if (IsolationUsesXactSnapshot() && !kluster_uses_snapshots())
		searched->locker = NULL;
	else if (!searched->search.needs_newest)
		kluster_refuse_covered_rows(change->relation);
	return searched;
}

/* A subquery of DELETE would lock what it reads, so a query comes first. Its sum overflows if the row is not free. */
static char *
attempted_delete(const KlusterSearchedChange *searched)
{
	const KlusterRowLocker *locker = searched->locker;

	return psprintf(
		"SELECT COUNT(*), ~0 + MAX(NOT (%s)) INTO @kluster_found, @kluster_held FROM %s AS %s WHERE %s; %s AND @kluster_found > 0",
		kluster_attempt_text(locker, LCS_FORUPDATE, NULL), locker->name, locker->alias,
		searched->search.condition, searched->change.sql);
}

/* Through another index the change could meet the locks of other rows. */
static char *
by_primary_key(const KlusterSearchedChange *searched)
{
	const char *sql = searched->change.sql;
	int verb = (int) strcspn(sql, " ");

	return psprintf("%.*s /*+ INDEX(%s PRIMARY) */%s", verb, sql, searched->locker->alias, sql + verb);
}

/* MySQL computes the subquery before it looks at the table, because it gives a part of the key. It reads without locks. */
static char *
attempted_update(const KlusterSearchedChange *searched, int flags)
{
	const KlusterRowLocker *locker = searched->locker;
	bool is_simple = (flags & KLUSTER_LOCKS_BY_KEY_ALONE) != 0 && searched->search.keeps_keys == NULL;
	const char *attempt = is_simple ? NULL : kluster_attempt_text(locker, LCS_FORNOKEYUPDATE, NULL);
	StringInfoData sql;

	if (searched->search.keeps_keys != NULL)
		attempt = psprintf("IF(%s, %s, %s)", searched->search.keeps_keys, attempt,
						   kluster_attempt_text(locker, LCS_FORUPDATE, NULL));
	initStringInfo(&sql);
	appendStringInfoString(&sql, by_primary_key(searched));
	for (int i = 0; i < (flags & KLUSTER_LOCKS_BY_PRIMARY_KEY ? 1 : list_length(locker->keys)); i++)
	{
		const char *key = list_nth(locker->keys, i);

		appendStringInfo(
			&sql,
			" AND %s.%s = (SELECT k FROM (SELECT %s AS k%s FROM %s AS %s WHERE %s LIMIT 1%s) AS kluster_held)",
			locker->alias, key, key, is_simple || i > 0 ? "" : psprintf(", ~0 + (NOT (%s)) AS h", attempt),
			locker->name, locker->alias, searched->search.condition, is_simple ? " FOR UPDATE NOWAIT" : "");
	}
	return sql.data;
}

static const char *
attempted_change(const KlusterSearchedChange *searched, int flags)
{
	const KlusterRowLocker *locker = searched->locker;

	if ((flags & KLUSTER_LOCKS_BY_KEY_ALONE) != 0 && searched->keys == NULL &&
		kluster_names_held_row(locker, searched->search.condition,
							   searched->search.keeps_keys == NULL ? locker->strength : LCS_FORUPDATE))
		return by_primary_key(searched);
	return searched->change.operation == CMD_DELETE ? attempted_delete(searched)
													: attempted_update(searched, flags);
}

bool
kluster_attempt_searched(KlusterSearchedChange *searched, int flags, uint64 *affected)
{
	KlusterChange change = searched->change;
	KlusterConnection *connection;
	bool held_locks;

	if (searched->locker == NULL || searched->finder != NULL || (flags & KLUSTER_LOCKS_BY_UNIQUE_KEY) == 0 ||
		IsolationUsesXactSnapshot() || change.shard == KLUSTER_ALL_SHARDS)
		return false;
	connection = kluster_cached_connection(KLUSTER_DATA, searched->locker->shard);
	held_locks = connection->holds_locks;
	if (kluster_change_unless_locked(&change, attempted_change(searched, flags), affected))
		return true;
	connection->holds_locks = held_locks;
	return false;
}

/* Returns their KlusterFinders. */
static List *
start_finders(const List *changes, bool has_snapshots)
{
	List *finders = NIL;
	const ListCell *cell;

	foreach(cell, changes)
	{
		KlusterSearchedChange *searched = lfirst(cell);

		searched->together = changes;
		searched->search.shares_snapshot = has_snapshots;
		searched->search.needs_own_changes =
			kluster_has_snapshots_aside() &&
			!kluster_is_committed_table(searched->change.relation, InvalidCommandId);
		if (searched->locker == NULL)
			continue;
		searched->finder = kluster_prepare_finder(searched->locker, &searched->search);
		finders = lappend(finders, searched->finder);
	}
	kluster_start_finders(finders);
	return finders;
}

static bool
finds_one_row(const List *changes)
{
	const List *finders = start_finders(changes, false);
	uint64 rows = 0;
	const ListCell *cell;

	foreach(cell, finders)
		rows += kluster_count_found(lfirst(cell));
	foreach(cell, rows == 1 ? NIL : finders)
		kluster_end_finder(lfirst(cell));
	return rows == 1;
}

void
kluster_find_together(const List *changes, bool is_by_key)
{
	List *shards = NIL;
	bool has_snapshots = !IsolationUsesXactSnapshot() && kluster_consistent_reads != KLUSTER_CONSISTENT_OFF &&
						 !((KlusterSearchedChange *) linitial(changes))->search.needs_newest;
	bool takes_snapshots;
	const ListCell *cell;

	if (has_snapshots && is_by_key && finds_one_row(changes))
		return;
	foreach(cell, changes)
		shards = list_append_unique_oid(shards, kluster_reading_shard(
													((KlusterSearchedChange *) lfirst(cell))->change.shard));
	takes_snapshots =
		has_snapshots &&
		!kluster_holds_snapshots_aside(((KlusterSearchedChange *) linitial(changes))->change.estate, shards);
	if (takes_snapshots)
		kluster_take_statement_snapshots(shards, NIL, KLUSTER_READ_AT_ONCE, NULL);
	(void) start_finders(changes, has_snapshots);
	if (takes_snapshots)
		kluster_end_statement_snapshots();
}

static uint64
send_change(const KlusterAssignedKeys *keys, KlusterChange *change, bool defers)
{
	if (keys != NULL)
		kluster_log_assigned_keys(keys, change);
	if (keys != NULL && change->rows == 0)
		return 0;
	if (!defers)
		return kluster_change(change);
	kluster_defer(change->estate, change);
	return 0;
}

/* Within a sum, the optimizer looks for no ranges in the condition. It would give up on the keys if there were too many. */
static uint64
change_by_keys(const KlusterSearchedChange *searched, const List *rows, KlusterKeyTest test, bool defers)
{
	KlusterChange change = searched->change;
	bool must_check = searched->locker->fields == NULL || searched->search.needs_newest;
	const ListCell *cell;

	if (rows == NIL)
		return 0;
	change.keeps_primary_keys = searched->search.keeps_keys != NULL;
	foreach(cell, rows)
	{
		const KlusterFoundRow *row = lfirst(cell);

		must_check |= row->has_changed;
		/* `changes_key` is of the row as it was found. */
		change.keeps_primary_keys &= !row->changes_key && !row->has_changed;
	}
	change.sql = psprintf("%s WHERE %s AND ((%s) + 0) IS TRUE", searched->head,
						  kluster_found_condition(searched->locker, rows, test),
						  must_check ? searched->search.condition : "TRUE");
	change.hint = psprintf("INDEX(%s PRIMARY)", searched->locker->alias);
	return send_change(searched->keys, &change, defers);
}

/* Can the change take its locks itself? It would take those of FOR UPDATE in the wrong way, and would not notice a conflict with a snapshot. */
static bool
locks_by_itself(const KlusterSearchedChange *searched)
{
	return searched->change.operation == CMD_UPDATE && searched->search.keeps_keys == NULL &&
		   searched->locker->fields == NULL && searched->change.shard != KLUSTER_ALL_SHARDS &&
		   !IsolationUsesXactSnapshot();
}

/*
 * Can a DELETE do so? After kluster_await_key_sharers() it locks like kluster_lock_rows(): each row, and then its entry. But only that
 * function gives the locks of a new branch back if a sharer has come in between.
 */
static bool
deletes_at_once(const KlusterSearchedChange *searched, const List *rows)
{
	KlusterRowLocker *locker = searched->locker;

	return searched->change.operation == CMD_DELETE && list_length(rows) > 1 && locker->fields == NULL &&
		   locker->table->has_key_lock && searched->change.shard != KLUSTER_ALL_SHARDS &&
		   !IsolationUsesXactSnapshot() &&
		   kluster_cached_connection(KLUSTER_DATA, locker->shard)->holds_locks &&
		   kluster_await_key_sharers(locker, rows);
}

/* The conditions have excluded the partitions that have no change. */
static uint64
change_in_other_partition(const List *changes, KlusterFoundRow *row, bool defers)
{
	const ListCell *cell;

	foreach(cell, changes)
	{
		KlusterSearchedChange *other = lfirst(cell);
		MemoryContext caller;

		if (other->change.relation != row->moved_to)
			continue;
		caller = MemoryContextSwitchTo(GetMemoryChunkContext(other));
		if (other->followed == NULL)
			other->followed = kluster_make_digests();
		MemoryContextSwitchTo(caller);
		(void) kluster_note(other->followed, row->key, (int) strlen(row->key));
		return change_by_keys(other, list_make1(row), KLUSTER_BY_KEY, defers);
	}
	return 0;
}

/* Without a common snapshot, two partitions can find the same row. */
static List *
without_followed(const KlusterSearchedChange *searched, List *rows)
{
	ListCell *cell;

	foreach(cell, searched->followed == NULL ? NIL : rows)
	{
		const KlusterFoundRow *row = lfirst(cell);

		if (kluster_is_noted(searched->followed, row->key, (int) strlen(row->key)))
			rows = foreach_delete_current(rows, cell);
	}
	return rows;
}

static uint64
change_portion(const KlusterSearchedChange *searched, const List *rows, bool defers)
{
	bool goes_first = !defers && (locks_by_itself(searched) || deletes_at_once(searched, rows));
	uint64 affected = goes_first ? change_by_keys(searched, rows, KLUSTER_WITH_BIRTH, false) : 0;
	List *left = NIL;
	const ListCell *cell;

	if (affected == (uint64) list_length(rows))
		return affected;
	kluster_lock_rows(searched->locker, rows);
	foreach(cell, rows)
	{
		KlusterFoundRow *row = lfirst(cell);

		if (row->outcome == KLUSTER_LOCKED && OidIsValid(row->moved_to) &&
			row->moved_to != searched->change.relation)
			affected += change_in_other_partition(searched->together, row, defers);
		else if (row->outcome == KLUSTER_LOCKED && (!goes_first || row->has_moved))
			left = lappend(left, row);
	}
	return affected + change_by_keys(searched, left, KLUSTER_BY_KEY, defers);
}

uint64
kluster_change_searched(KlusterSearchedChange *searched, bool defers)
{
	MemoryContext portion;
	MemoryContext caller;
	uint64 affected = 0;
	List *rows;

	if (searched->locker == NULL)
		return send_change(searched->keys, &searched->change, defers);
	if (searched->finder == NULL)
		searched->finder = kluster_find_rows(searched->locker, &searched->search);
	portion = AllocSetContextCreate(CurrentMemoryContext, "kluster portion", ALLOCSET_DEFAULT_SIZES);
	caller = MemoryContextSwitchTo(portion);
	while ((rows = kluster_next_found(searched->finder)) != NIL)
	{
		affected += change_portion(searched, without_followed(searched, rows), defers);
		MemoryContextReset(portion);
	}
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(portion);
	kluster_end_finder(searched->finder);
	return affected;
}
