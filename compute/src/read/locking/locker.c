/* locker.c: the keys and the stamps by which rows are found again. */
#include "postgres.h"

#include "access/sysattr.h"
#include "access/table.h"
#include "access/transam.h"
#include "common/hashfn.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "base/assertion.h"
#include "base/quote.h"
#include "read/deparse.h"
#include "read/locking/locker.h"
#include "table/keys/overflow.h"
#include "table/mirrors.h"

KlusterRowLocker *
kluster_row_locker(Oid relid, const char *alias, LockClauseStrength strength)
{
	KlusterRowLocker *locker = palloc(sizeof(KlusterRowLocker));
	const Bitmapset *keys = kluster_key_columns(relid);
	StringInfoData name;

	*locker = (KlusterRowLocker){.relid = relid,
								 .table = kluster_table(relid),
								 .alias = alias,
								 .strength = strength,
								 .policy = LockWaitBlock};
	initStringInfo(&name);
	kluster_append_table(&name, locker->table);
	locker->name = name.data;
	locker->shard = kluster_reading_shard(locker->table->shard);
	for (int key = -1; (key = bms_next_member(keys, key)) >= 0;)
	{
		locker->key_numbers = lappend_int(locker->key_numbers, key);
		locker->keys =
			lappend(locker->keys, kluster_identifier(kluster_column_name(relid, (AttrNumber) key)));
	}
	KLUSTER_ASSERT(locker->keys != NIL || locker->table->row_column != NULL);
	if (locker->keys == NIL)
		locker->keys = list_make1(kluster_identifier(locker->table->row_column));
	return locker;
}

Bitmapset *
kluster_protected_columns(Oid relid)
{
	Relation relation = table_open(relid, NoLock);
	const Bitmapset *unique = RelationGetIndexAttrBitmap(relation, INDEX_ATTR_BITMAP_KEY);
	Bitmapset *columns = kluster_key_columns(relid);

	for (int i = -1; (i = bms_next_member(unique, i)) >= 0;)
		columns = bms_add_member(columns, i + FirstLowInvalidHeapAttributeNumber);
	table_close(relation, NoLock);
	return columns;
}

static KlusterCodec *
codec_of(KlusterRowLocker *locker, int position)
{
	if (locker->codecs == NULL)
	{
		MemoryContext caller = MemoryContextSwitchTo(GetMemoryChunkContext(locker));
		KlusterCodec **codecs = palloc(sizeof(KlusterCodec *) * list_length(locker->keys));

		for (int i = 0; i < list_length(locker->keys); i++)
			codecs[i] =
				kluster_column_codec(locker->relid, (AttrNumber) list_nth_int(locker->key_numbers, i));
		locker->codecs = codecs;
		MemoryContextSwitchTo(caller);
	}
	return locker->codecs[position];
}

void
kluster_append_key_part(StringInfo out, KlusterRowLocker *locker, int position, Datum value)
{
	if (position > 0)
		appendStringInfoChar(out, ',');
	kluster_append_value(out, codec_of(locker, position), value);
}

uint64
kluster_digest_fields(const KlusterRowLocker *locker, char **values, const unsigned long *lengths, int count)
{
	uint64 digest = 0;

	for (int i = 0; i < count; i++)
		if (!bms_is_member(i, locker->ignored))
			digest = hash_combine64(digest, values[i] == NULL
												? 0
												: hash_bytes_extended((const unsigned char *) values[i],
																	  (int) lengths[i], 1));
	return digest;
}

char *
kluster_identity_fields(const KlusterRowLocker *locker)
{
	StringInfoData out;
	ListCell *cell;

	initStringInfo(&out);
	if (locker->key_numbers == NIL)
		appendStringInfo(&out, "%s.%s, ", locker->alias, (char *) linitial(locker->keys));
	foreach(cell, locker->key_numbers)
	{
		kluster_append_whole_column(&out, locker->relid, (AttrNumber) lfirst_int(cell), locker->alias);
		appendStringInfoString(&out, ", ");
	}
	if (locker->table->has_stamps)
		appendStringInfo(&out, "%s." KLUSTER_BIRTH ", %s." KLUSTER_ROW_VERSION, locker->alias, locker->alias);
	else
		appendStringInfoString(&out, "0, 0");
	return out.data;
}

KlusterFoundRow
kluster_read_identity(KlusterRowLocker *locker, char **values, const unsigned long *lengths)
{
	int keys = list_length(locker->keys);
	KlusterFoundRow row = {.birth = strtoi64(values[keys], NULL, 10),
						   .version = (TransactionId) strtoul(values[keys + 1], NULL, 10)};
	StringInfoData key;

	initStringInfo(&key);
	for (int i = 0; i < keys; i++)
	{
		if (values[i] == NULL)
			return row;
		if (locker->key_numbers == NIL)
			appendStringInfo(&key, UINT64_FORMAT, strtou64(values[i], NULL, 10));
		else
			kluster_append_key_part(&key, locker, i,
									kluster_read_value(codec_of(locker, i), values[i], lengths[i]));
	}
	row.key = pstrdup(key.data);
	pfree(key.data);
	return row;
}
