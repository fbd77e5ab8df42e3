/*
 * written_keys.c: collects the values that a statement writes into the columns of constraints that the compute node checks.
 */
#include "postgres.h"

#include "utils/memutils.h"
#include "utils/rel.h"

#include "constraints/deferred_key.h"
#include "constraints/global_probe.h"
#include "constraints/written_keys.h"

static KlusterWrittenKey *
begin(Relation relation, KlusterDeferrableKey *key)
{
	KlusterWrittenKey *written = palloc0(sizeof(KlusterWrittenKey));

	written->key = key;
	written->check = kluster_begin_conflict_check(RelationGetRelid(relation), key->index);
	return written;
}

/* An index on constants has no columns, and concerns every new row. */
static bool
has_any(const KlusterDeferrableKey *key, const AttrNumber *columns, int count)
{
	for (int i = 0; i < count; i++)
		if (bms_is_member(columns[i], key->watched))
			return true;
	return key->count == 0;
}

List *
kluster_begin_written_keys(Relation relation, const AttrNumber *columns, int count)
{
	List *keys = NIL;
	ListCell *cell;

	foreach(cell, count == 0 ? NIL : kluster_deferrable_keys(relation))
		if (has_any(lfirst(cell), columns, count))
			keys = lappend(keys, begin(relation, lfirst(cell)));
	return keys;
}

void
kluster_add_written_keys(const List *keys, TupleTableSlot *row)
{
	const ListCell *cell;

	foreach(cell, keys)
	{
		KlusterWrittenKey *written = lfirst(cell);

		written->count += kluster_add_conflicting(written->check, row) ? 1 : 0;
	}
}

static bool
is_changed(const KlusterDeferrableKey *key, const Bitmapset *changed)
{
	return bms_overlap(key->watched, changed);
}

void
kluster_add_changed_keys(const List *keys, TupleTableSlot *row, const Bitmapset *changed)
{
	const ListCell *cell;

	foreach(cell, keys)
	{
		KlusterWrittenKey *written = lfirst(cell);

		if (is_changed(written->key, changed))
			written->count += kluster_add_conflicting(written->check, row) ? 1 : 0;
	}
}

static bool
has_global_values(const KlusterWrittenKey *written)
{
	return written->count > 0 && OidIsValid(written->key->global);
}

bool
kluster_has_global_values(const List *keys)
{
	const ListCell *cell;

	foreach(cell, keys)
		if (has_global_values(lfirst(cell)))
			return true;
	return false;
}

bool
kluster_changes_global_key(const List *keys, const Bitmapset *changed)
{
	const ListCell *cell;

	foreach(cell, keys)
	{
		const KlusterDeferrableKey *key = ((const KlusterWrittenKey *) lfirst(cell))->key;

		if (OidIsValid(key->global) && is_changed(key, changed))
			return true;
	}
	return false;
}

void
kluster_check_former_keys(const List *keys, TupleTableSlot *before, const Bitmapset *changed)
{
	const ListCell *cell;

	foreach(cell, keys)
	{
		const KlusterWrittenKey *written = lfirst(cell);

		if (is_changed(written->key, changed) && !written->key->deferrable &&
			!written->key->is_unique_at_shard && written->count > 0)
			kluster_check_former_row(written->check, before);
	}
}

bool
kluster_must_skip(const List *keys, const List *arbiters, TupleTableSlot *row, const char *locking)
{
	const ListCell *cell;

	foreach(cell, keys)
	{
		const KlusterWrittenKey *written = lfirst(cell);

		if (!written->key->is_unique_at_shard &&
			(arbiters == NIL || list_member_oid(arbiters, written->key->index)) &&
			kluster_find_conflict(written->check, row, locking) != NULL)
			return true;
	}
	return false;
}

/* Values of global keys that are asked for together. */
typedef struct Batch
{
	MemoryContext context;
	List *probes;
	List *owners; /* for each probe the KlusterWrittenKeys of its rows */
	int rows;
	bool has_met_lock; /* also in an earlier one */
} Batch;

static void
note_doubts(KlusterWrittenKey *written, const KlusterKeyProbe *probe)
{
	const ListCell *cell;

	written->has_met_lock |= probe->has_met_lock;
	foreach(cell, probe->doubts)
		kluster_search_also(written->check, lfirst_oid(cell));
}

static void
ask(Batch *batch)
{
	ListCell *probe;
	ListCell *owners;
	ListCell *owner;

	kluster_probe_keys(batch->probes, " FOR SHARE");
	forboth(probe, batch->probes, owners, batch->owners)
	{
		batch->has_met_lock |= ((const KlusterKeyProbe *) lfirst(probe))->has_met_lock;
		foreach(owner, (List *) lfirst(owners))
			note_doubts(lfirst(owner), lfirst(probe));
	}
	MemoryContextReset(batch->context);
	*batch = (Batch){batch->context, .has_met_lock = batch->has_met_lock};
}

static void
add_to_batch(Batch *batch, KlusterWrittenKey *written, int number)
{
	KlusterKeyProbe *probe = batch->probes == NIL ? NULL : llast(batch->probes);

	if (probe == NULL || probe->global != written->key->global)
	{
		probe = palloc0(sizeof(KlusterKeyProbe));
		probe->global = written->key->global;
		batch->probes = lappend(batch->probes, probe);
		batch->owners = lappend(batch->owners, NIL);
	}
	probe->rows = lappend(probe->rows, kluster_added_values(written->check, number));
	probe->homes = lappend_oid(probe->homes, written->key->index);
	llast(batch->owners) = list_append_unique_ptr(llast(batch->owners), written);
	if (++batch->rows == KLUSTER_PROBED_ROWS)
		ask(batch);
}

bool
kluster_probe_written_keys(const List *keys)
{
	Batch batch = {NULL};
	MemoryContext caller;
	List *globals = NIL;
	const ListCell *global;
	const ListCell *cell;

	foreach(cell, keys)
	{
		KlusterWrittenKey *written = lfirst(cell);

		written->has_met_lock = false;
		kluster_search_no_others(written->check);
		if (has_global_values(written))
			globals = list_append_unique_oid(globals, written->key->global);
	}
	if (globals == NIL)
		return false;
	batch.context =
		AllocSetContextCreate(CurrentMemoryContext, "kluster probed keys", ALLOCSET_DEFAULT_SIZES);
	caller = MemoryContextSwitchTo(batch.context);
	foreach(global, globals)
		foreach(cell, keys)
		{
			KlusterWrittenKey *written = lfirst(cell);

			for (int i = 0; written->key->global == lfirst_oid(global) && i < written->count; i++)
				add_to_batch(&batch, written, i);
		}
	ask(&batch);
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(batch.context);
	return batch.has_met_lock;
}

void
kluster_await_key_writers(const List *keys)
{
	const ListCell *cell;

	foreach(cell, keys)
		if (((const KlusterWrittenKey *) lfirst(cell))->has_met_lock)
			kluster_await_other_partitions(((const KlusterWrittenKey *) lfirst(cell))->check);
}

static bool
needs_search(const KlusterWrittenKey *written)
{
	return written->count > 0 &&
		   (!written->key->is_unique_at_shard || kluster_searches_others(written->check));
}

static void
clear(KlusterWrittenKey *written)
{
	written->count = 0;
	written->has_duplicates = false;
	kluster_clear_conflict_check(written->check);
}

List *
kluster_undecided_keys(const List *keys, int least)
{
	List *undecided = NIL;
	const ListCell *cell;

	foreach(cell, keys)
	{
		const KlusterWrittenKey *written = lfirst(cell);

		if (written->count >= least && !written->has_duplicates)
			undecided = lappend(undecided, lfirst(cell));
	}
	return undecided;
}

void
kluster_forget_unique_keys(const List *keys)
{
	const ListCell *cell;

	foreach(cell, keys)
	{
		KlusterWrittenKey *written = lfirst(cell);
		KlusterKeyCheck *check = kluster_conflict_key_check(written->check);

		if (needs_search(written) && check->finds(check))
			written->has_duplicates = true;
		else
			clear(written);
	}
}

void
kluster_check_written_keys(const List *keys)
{
	const ListCell *cell;

	foreach(cell, keys)
	{
		KlusterWrittenKey *written = lfirst(cell);

		if (needs_search(written))
			kluster_check_written_key(written);
		clear(written);
	}
}
