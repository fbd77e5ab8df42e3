/*
 * reference_batch.c: locks the referenced rows for many values of a foreign key in one request.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/xact.h"
#include "catalog/pg_type.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"

#include "base/quote.h"
#include "constraints/key_text.h"
#include "constraints/reference_batch.h"
#include "remote/connection.h"
#include "table/keys/key_form.h"
#include "table/keys/overflow.h"
#include "table/mirrors.h"
#include "table/options.h"
#include "table/table_connection.h"

struct KlusterReferenceBatch
{
	const KlusterForeignKeyEntry *key;
	KlusterKeySide side;
	char *index; /* in MySQL, quoted */
	KlusterCodec *codecs[INDEX_MAX_KEYS];
};

/* NULL if MySQL has no unique key on the columns. */
static char *
key_name(Oid oid)
{
	Relation index = index_open(oid, AccessShareLock);
	char *name = kluster_enforcer(index) == KLUSTER_BY_SHARD_KEY
					 ? kluster_identifier(kluster_remote_key_name(index))
					 : NULL;

	index_close(index, AccessShareLock);
	return name;
}

/* NULL for a name, which the codec of a column with an overflow cannot take. */
static KlusterCodec *
codec_of(const KlusterReference *reference, int position)
{
	const KlusterForeignKeyEntry *key = reference->key;
	Oid type;
	int32 modifier;
	Oid collation;

	get_atttypetypmodcoll(key->relid, key->columns[position], &type, &modifier, &collation);
	if (kluster_longest_value(key->referenced, key->referenced_columns[position]) == 0)
		return kluster_codec(type, modifier);
	return getBaseType(type) == NAMEOID
			   ? NULL
			   : kluster_column_codec(key->referenced, key->referenced_columns[position]);
}

KlusterReferenceBatch *
kluster_begin_reference_batch(const KlusterReference *reference)
{
	const KlusterForeignKeyEntry *key = reference->key;
	KlusterReferenceBatch *batch;

	/* Above READ COMMITTED, the rows must also be compared with the snapshot. */
	if (reference->at_referenced || IsolationUsesXactSnapshot())
		return NULL;
	LockRelationOid(key->referenced, RowShareLock);
	if (!kluster_is_managed(key->referenced) || !kluster_is_compared_by_shard(key))
		return NULL;
	batch = palloc(sizeof(KlusterReferenceBatch));
	batch->key = key;
	batch->side = kluster_key_side(key->referenced, key->referenced_columns, key->count);
	batch->index = key_name(key->index);
	for (int i = 0; i < key->count; i++)
		if ((batch->codecs[i] = codec_of(reference, i)) == NULL)
			return NULL;
	return batch->index == NULL ? NULL : batch;
}

/* Names the index, because MySQL would read a small table without it, and wait for other rows. */
bool
kluster_lock_all_referenced(const KlusterReferenceBatch *batch, const List *rows)
{
	Oid relid = batch->key->referenced;
	int count = list_length(rows);
	StringInfoData text;
	char **values;
	const ListCell *cell;

	initStringInfo(&text);
	foreach(cell, rows)
	{
		for (int i = 0; i < batch->key->count; i++)
		{
			appendStringInfoChar(&text, i == 0 ? '(' : ',');
			kluster_append_value(&text, batch->codecs[i], ((const KlusterKeyRow *) lfirst(cell))->values[i]);
		}
		appendStringInfoChar(&text, ')');
		appendStringInfoChar(&text, '\0');
	}
	values = kluster_distinct_values(&text, &count);
	resetStringInfo(&text);
	appendStringInfo(&text, "SELECT COUNT(*) FROM %s FORCE INDEX (%s) WHERE ", batch->side.table,
					 batch->index);
	kluster_append_is_one_of(&text, &batch->side, values, count);
	appendStringInfo(&text, " HAVING COUNT(*) = %d FOR SHARE", count);
	return kluster_has_row(kluster_connection_for(relid, kluster_reading_shard(kluster_table(relid)->shard),
												  KLUSTER_WRITE),
						   text.data);
}
