/*
 * written_keys.c: collects the values that a statement writes into the columns of constraints that the compute node checks.
 */
#include "postgres.h"

#include "utils/rel.h"

#include "constraints/deferred_key.h"
#include "constraints/key_text.h"
#include "constraints/unique_check.h"
#include "constraints/written_keys.h"

/* A statement keeps about this number of values in memory, unless it stores duplicates. */
#define MANY_VALUES 10000

static KlusterWrittenKey *
begin(Relation relation, KlusterDeferrableKey *key)
{
	KlusterWrittenKey *written = palloc0(sizeof(KlusterWrittenKey));

	written->relid = RelationGetRelid(relation);
	written->key = key;
	initStringInfo(&written->text);
	if (key->excludes)
	{
		written->exclusion = kluster_begin_exclusion(written->relid, key->index);
		return written;
	}
	written->codecs = palloc(sizeof(KlusterCodec *) * key->count);
	for (int i = 0; i < key->count; i++)
	{
		Form_pg_attribute column = TupleDescAttr(RelationGetDescr(relation), key->columns[i] - 1);

		written->codecs[i] = kluster_codec(column->atttypid, column->atttypmod);
	}
	return written;
}

static bool
has_any(const KlusterDeferrableKey *key, const AttrNumber *columns, int count)
{
	for (int i = 0; i < key->count; i++)
		for (int k = 0; k < count; k++)
			if (key->columns[i] == columns[k])
				return true;
	return false;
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

static void
add_text(KlusterWrittenKey *written, TupleTableSlot *row)
{
	for (int i = 0; i < written->key->count; i++)
	{
		bool is_null;
		Datum value = slot_getattr(row, written->key->columns[i], &is_null);

		appendStringInfoChar(&written->text, i == 0 ? '(' : ',');
		kluster_append_value(&written->text, written->codecs[i], value);
	}
	appendStringInfoChar(&written->text, ')');
	appendStringInfoChar(&written->text, '\0');
}

void
kluster_add_written_keys(const List *keys, TupleTableSlot *row)
{
	const ListCell *cell;

	foreach(cell, keys)
	{
		KlusterWrittenKey *written = lfirst(cell);

		if (written->exclusion != NULL)
		{
			written->count += kluster_add_excluding(written->exclusion, row) ? 1 : 0;
			continue;
		}
		/* Rows with a NULL in the key are never equal. */
		if (kluster_has_null(row, written->key->columns, written->key->count))
			continue;
		add_text(written, row);
		written->count++;
	}
}

KlusterKeyCheck *
kluster_make_written_check(const KlusterWrittenKey *written)
{
	return written->exclusion != NULL ? kluster_make_exclusion_check(written->exclusion)
									  : kluster_make_unique_check(written);
}

bool
kluster_must_skip(const List *keys, const List *arbiters, TupleTableSlot *row)
{
	const ListCell *cell;

	foreach(cell, keys)
	{
		const KlusterWrittenKey *written = lfirst(cell);

		if (written->exclusion != NULL &&
			(arbiters == NIL || list_member_oid(arbiters, written->key->index)) &&
			kluster_is_excluded(written->relid, written->key->index, row))
			return true;
	}
	return false;
}

static void
clear(KlusterWrittenKey *written)
{
	written->count = 0;
	written->has_duplicates = false;
	resetStringInfo(&written->text);
	if (written->exclusion != NULL)
		kluster_clear_exclusion(written->exclusion);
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
		check = kluster_make_written_check(written);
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
