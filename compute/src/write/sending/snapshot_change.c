/* snapshot_change.c: the conflicts with a snapshot that no lock by a primary key has found (read/locking/locker.h). */
#include "postgres.h"

#include "access/xact.h"
#include "nodes/parsenodes.h"
#include "utils/memutils.h"

#include "base/quote.h"
#include "read/snapshot_rows.h"
#include "remote/transactions/isolation.h"
#include "table/mirrors.h"
#include "table/options.h"
#include "table/table_shape.h"
#include "write/sending/change_text.h"
#include "write/sending/snapshot_change.h"

bool
kluster_changes_snapshot(const KlusterChange *change)
{
	if (!IsolationUsesXactSnapshot() || change->estate == NULL)
		return false;
	kluster_require_snapshot(kluster_reading_shard(change->shard));
	return kluster_uses_snapshots();
}

/* ON CONFLICT DO NOTHING must not skip a row because of one that the snapshot does not have as it is now. */
static void
check_conflicts(const KlusterChange *change)
{
	ListCell *row;
	ListCell *cell;

	foreach(row, change->conflicts->conditions)
	{
		bool found = false;

		foreach(cell, (List *) lfirst(row))
		{
			KlusterRows rows = kluster_rows_in(change->relation, lfirst(cell));

			found = found || kluster_lock_all_unchanged(&rows, KLUSTER_LOCK_ROW, " FOR SHARE");
		}
		if (!found && lfirst(row) != NIL)
			kluster_raise_concurrent_update();
	}
}

static uint64
insert_rows(const KlusterChange *change, uint64 (*execute)(const KlusterChange *))
{
	uint64 affected = execute(change);

	if (change->conflicts != NULL && affected < change->rows)
		check_conflicts(change);
	return affected;
}

static bool
keeps_keys(Oid relid, const KlusterChangeText *text)
{
	Bitmapset *unique = text->deletes ? NULL : kluster_unique_columns(relid);

	for (int column = -1; (column = bms_next_member(unique, column)) >= 0;)
		if (kluster_assigned_value(text, kluster_column_name(relid, (AttrNumber) column)) != NULL)
			return false;
	return true;
}

static uint64
update_or_delete(const KlusterChange *change, uint64 (*execute)(const KlusterChange *))
{
	const KlusterChangeText *text = kluster_read_change(change->sql);
	KlusterRows rows = kluster_rows_in(change->relation, text->rows);
	KlusterChange known = *change;

	if (!kluster_has_row_keys(change->relation) &&
		!kluster_lock_unchanged(&rows, KLUSTER_LOCK_FOR_CHANGE, " FOR UPDATE"))
		return 0;
	known.keeps_keys = keeps_keys(change->relation, text);
	return execute(&known);
}

uint64
kluster_change_snapshot(const KlusterChange *change, uint64 (*execute)(const KlusterChange *))
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "kluster change", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(context);
	uint64 affected =
		change->operation == CMD_INSERT ? insert_rows(change, execute) : update_or_delete(change, execute);

	MemoryContextSwitchTo(caller);
	MemoryContextDelete(context);
	return affected;
}
