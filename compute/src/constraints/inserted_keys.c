/*
 * inserted_keys.c: collects the values of foreign keys in rows that are inserted.
 */
#include "postgres.h"

#include "table/compute_key.h"
#include "constraints/deferred_key.h"
#include "constraints/inserted_keys.h"
#include "constraints/key_text.h"

List *
kluster_begin_keys(Oid relid)
{
	List *keys = NIL;
	List *collected = NIL;
	bool can_wait = false;
	ListCell *cell;

	foreach(cell, kluster_own_foreign_keys(relid))
		if (!kluster_is_compute_key(((const KlusterForeignKey *) lfirst(cell))->constraint))
			keys = lappend(keys, lfirst(cell));
	foreach(cell, keys)
		can_wait = can_wait || kluster_can_hold_later(lfirst(cell));
	if (!can_wait)
		return NIL;
	foreach(cell, keys)
	{
		KlusterKeyValues *values = palloc0(sizeof(KlusterKeyValues));

		values->key = lfirst(cell);
		initStringInfo(&values->text);
		collected = lappend(collected, values);
	}
	return collected;
}

void
kluster_add_keys(const List *keys, TupleTableSlot *row, const char *text, const KlusterSpan *spans)
{
	const ListCell *cell;

	foreach(cell, keys)
	{
		KlusterKeyValues *values = lfirst(cell);

		if (kluster_has_null(row, values->key->columns, values->key->count))
			continue;
		for (int i = 0; i < values->key->count; i++)
		{
			const KlusterSpan *span = &spans[values->key->columns[i] - 1];

			appendStringInfoChar(&values->text, i == 0 ? '(' : ',');
			appendBinaryStringInfo(&values->text, text + span->start, span->end - span->start);
		}
		appendStringInfoChar(&values->text, ')');
		appendStringInfoChar(&values->text, '\0');
		values->count++;
	}
}

void
kluster_clear_keys(const List *keys)
{
	const ListCell *cell;

	foreach(cell, keys)
	{
		KlusterKeyValues *values = lfirst(cell);

		values->count = 0;
		resetStringInfo(&values->text);
	}
}
