/*
 * written_keys.c: collects the values that a statement writes into the columns of constraints that the compute node checks.
 */
#include "postgres.h"

#include "utils/rel.h"

#include "constraints/deferred_key.h"
#include "constraints/written_keys.h"

/* A statement keeps about this number of values in memory, unless it stores duplicates. */
#define MANY_VALUES 10000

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
	for (int i = 0; i < key->count; i++)
		for (int k = 0; k < count; k++)
			if (key->columns[i] == columns[k])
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

void
kluster_check_former_keys(const List *keys, TupleTableSlot *before, const Bitmapset *changed)
{
	const ListCell *cell;

	foreach(cell, keys)
	{
		const KlusterWrittenKey *written = lfirst(cell);
		bool is_changed = false;

		for (int i = 0; i < written->key->count; i++)
			is_changed |= bms_is_member(written->key->columns[i], changed);
		if (is_changed && !written->key->deferrable && written->count > 0)
			kluster_check_former_row(written->check, before);
	}
}

bool
kluster_must_skip(const List *keys, const List *arbiters, TupleTableSlot *row)
{
	const ListCell *cell;

	foreach(cell, keys)
	{
		const KlusterWrittenKey *written = lfirst(cell);

		if ((arbiters == NIL || list_member_oid(arbiters, written->key->index)) &&
			kluster_find_conflict(written->check, row, " FOR SHARE") != NULL)
			return true;
	}
	return false;
}

static void
clear(KlusterWrittenKey *written)
{
	written->count = 0;
	written->has_duplicates = false;
	kluster_clear_conflict_check(written->check);
}

bool
kluster_has_many_written_keys(const List *keys)
{
	const ListCell *cell;

	foreach(cell, keys)
	{
		const KlusterWrittenKey *written = lfirst(cell);

		if (written->count >= MANY_VALUES && !written->has_duplicates)
			return true;
	}
	return false;
}

void
kluster_forget_unique_keys(const List *keys)
{
	const ListCell *cell;

	foreach(cell, keys)
	{
		KlusterWrittenKey *written = lfirst(cell);
		KlusterKeyCheck *check;

		if (written->count == 0 || written->has_duplicates)
			continue;
		check = kluster_conflict_key_check(written->check);
		if (check->finds(check))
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

		if (written->count > 0)
			kluster_check_written_key(written);
		clear(written);
	}
}
