/*
 * inserted_keys.c: collects the values of foreign keys in rows that are inserted.
 */
#include "postgres.h"

#include "access/xact.h"
#include "libpq/pqformat.h"

#include "base/compat.h"
#include "table/compute_key.h"
#include "table/options.h"
#include "constraints/deferred_key.h"
#include "constraints/inserted_keys.h"
#include "constraints/key_text.h"

List *
kluster_begin_keys(Oid relid, const EState *estate, bool has_triggers)
{
	List *keys = NIL;
	List *collected = NIL;
	/* With snapshots, the values are also looked up there (write/snapshot_change.c). */
	bool is_needed = IsolationUsesXactSnapshot() && kluster_table(relid)->shard != KLUSTER_ALL_SHARDS;
	ListCell *cell;

	foreach(cell, kluster_own_foreign_keys(relid))
		if (!kluster_is_compute_key(((const KlusterForeignKey *) lfirst(cell))->constraint))
			keys = lappend(keys, lfirst(cell));
	foreach(cell, keys)
		is_needed = is_needed || kluster_can_hold_later(lfirst(cell), estate) ||
					(has_triggers && ((const KlusterForeignKey *) lfirst(cell))->deferrable);
	if (!is_needed)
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

bytea *
kluster_pack_keys(const List *keys)
{
	StringInfoData packed;
	const ListCell *cell;

	pq_begintypsend(&packed);
	foreach(cell, keys)
	{
		const KlusterKeyValues *values = lfirst(cell);

		pq_sendint32(&packed, values->key->constraint);
		pq_sendint32(&packed, values->count);
		pq_sendint32(&packed, values->text.len);
		pq_sendbytes(&packed, values->text.data, values->text.len);
	}
	return pq_endtypsend(&packed);
}

List *
kluster_unpack_keys(const bytea *packed)
{
	StringInfoData bytes = {.data = VARDATA_ANY(packed), .len = VARSIZE_ANY_EXHDR(packed)};
	List *keys = NIL;

	while (bytes.cursor < bytes.len)
	{
		KlusterKeyValues *values = palloc0(sizeof(KlusterKeyValues));
		int length;

		values->key = kluster_foreign_key(pq_getmsgint(&bytes, 4));
		values->count = (int) pq_getmsgint(&bytes, 4);
		length = (int) pq_getmsgint(&bytes, 4);
		initStringInfo(&values->text);
		appendBinaryStringInfo(&values->text, pq_getmsgbytes(&bytes, length), length);
		keys = lappend(keys, values);
	}
	return keys;
}
