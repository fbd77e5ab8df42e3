/* reference_end.c: the tables at the other end of a foreign key, as their shards are asked for values. */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "catalog/partition.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "partitioning/partdesc.h"
#include "storage/lmgr.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/quote.h"
#include "constraints/key_text.h"
#include "constraints/reference_end.h"
#include "read/locking/lock_text.h"
#include "read/routing/key_values.h"
#include "read/snapshot_rows.h"
#include "table/keys/key_form.h"
#include "table/keys/overflow.h"
#include "table/table_shape.h"

typedef struct Place
{
	Oid constraint;
	Oid relid;
	int at_referenced;
} Place;

typedef struct Entry
{
	Place place; /* first, as the key of the cache */
	const KlusterKeyEnd *end;
} Entry;

static MemoryContext context = NULL;
static HTAB *cache = NULL;
static bool is_current = false;

static void
invalidate_for_table(Datum argument, Oid relid)
{
	is_current = false;
}

static void
invalidate_for_catalog(Datum argument, int catalog, uint32 hash)
{
	is_current = false;
}

static void
begin_cache(void)
{
	HASHCTL control = {.keysize = sizeof(Place), .entrysize = sizeof(Entry)};

	if (context == NULL)
	{
		context = AllocSetContextCreate(CacheMemoryContext, "kluster ends of keys", ALLOCSET_DEFAULT_SIZES);
		CacheRegisterRelcacheCallback(invalidate_for_table, (Datum) 0);
		CacheRegisterSyscacheCallback(FOREIGNTABLEREL, invalidate_for_catalog, (Datum) 0);
		CacheRegisterSyscacheCallback(NAMESPACEOID, invalidate_for_catalog, (Datum) 0);
		CacheRegisterSyscacheCallback(ENUMOID, invalidate_for_catalog, (Datum) 0);
	}
	MemoryContextReset(context);
	control.hcxt = context;
	cache = hash_create("kluster ends of keys", 64, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	is_current = true;
}

static Oid
other_table(const KlusterReference *reference)
{
	return reference->at_referenced ? reference->key->relid : reference->key->referenced;
}

static Var *
column_at(const KlusterForeignKeyEntry *key, bool is_referenced, int position)
{
	Var *column = makeVar(1, (is_referenced ? key->referenced_columns : key->columns)[position], InvalidOid,
						  -1, InvalidOid, 0);

	get_atttypetypmodcoll(is_referenced ? key->referenced : key->relid, column->varattno, &column->vartype,
						  &column->vartypmod, &column->varcollid);
	column->vartype = getBaseTypeAndTypmod(column->vartype, &column->vartypmod);
	return column;
}

static List *
equalities(const KlusterReference *reference, const KlusterKeyRow *row)
{
	List *conditions = NIL;

	for (int i = 0; i < reference->key->count; i++)
	{
		Var *column = column_at(reference->key, !reference->at_referenced, i);
		Oid type = getBaseType(reference->types[i]);
		Expr *value =
			(Expr *) makeConst(type == VARCHAROID ? TEXTOID : type, -1, column->varcollid,
							   reference->lengths[i], row->values[i], false, reference->by_value[i]);

		conditions = lappend(conditions, make_opclause(reference->key->between[i], BOOLOID, false,
													   reference->at_referenced ? value : (Expr *) column,
													   reference->at_referenced ? (Expr *) column : value,
													   InvalidOid, column->varcollid));
	}
	return conditions;
}

static List *
add_tables(List *tables, const KlusterReference *reference, const KlusterKeyRow *row, Oid relid)
{
	Relation table = table_open(relid, RowShareLock);
	Oid only;

	if (table->rd_rel->relkind != RELKIND_PARTITIONED_TABLE)
		tables = lappend_oid(tables, relid);
	else if (kluster_only_partition(table, other_table(reference), 1, equalities(reference, row),
									&(KlusterParameters){NULL}, &only) == KLUSTER_CONFINED)
		tables = add_tables(tables, reference, row, only);
	else if (reference->at_referenced)
	{
		PartitionDesc partitions = RelationGetPartitionDesc(table, true);

		for (int i = 0; i < partitions->nparts; i++)
			tables = add_tables(tables, reference, row, partitions->oids[i]);
	}
	table_close(table, NoLock);
	return tables;
}

List *
kluster_tables_with_value(const KlusterReference *reference, const KlusterKeyRow *row)
{
	Oid relid = other_table(reference);

	LockRelationOid(relid, RowShareLock);
	if (get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE && !kluster_is_compared_by_shard(reference->key))
		return NIL;
	return add_tables(NIL, reference, row, relid);
}

/* NULL if MySQL could round the value to that of another row, and for a name, which gets no stand-in. */
static KlusterCodec *
codec_of(const KlusterReference *reference, int position, int longest)
{
	const Var *own = column_at(reference->key, reference->at_referenced, position);
	MemoryContext caller = MemoryContextSwitchTo(context);
	KlusterCodec *codec = kluster_codec(own->vartype, own->vartypmod);

	MemoryContextSwitchTo(caller);
	if (!kluster_is_string(codec->mapped.form))
		return own->vartypmod == column_at(reference->key, !reference->at_referenced, position)->vartypmod
				   ? codec
				   : NULL;
	codec->longest = longest;
	return own->vartype == NAMEOID && longest > 0 ? NULL : codec;
}

static Oid
index_of(const KlusterForeignKeyEntry *key, Oid relid)
{
	Relation table;
	Oid index;

	if (relid == key->referenced)
		return key->index;
	table = table_open(relid, NoLock);
	index = index_get_partition(table, index_of(key, get_partition_parent(relid, true)));
	table_close(table, NoLock);
	return index;
}

/* False unless MySQL has a unique key on the columns. */
static bool
add_lock(KlusterKeyEnd *end, const KlusterForeignKeyEntry *key, Oid relid, const Bitmapset *columns)
{
	Relation index = index_open(index_of(key, relid), AccessShareLock);
	const char *name = kluster_enforcer(index) == KLUSTER_BY_SHARD_KEY
						   ? kluster_identifier(kluster_remote_key_name(index))
						   : NULL;
	const KlusterRowLocker *locker;
	const char *lock;

	index_close(index, AccessShareLock);
	if (name == NULL || !kluster_has_row_keys(relid))
		return false;
	locker = kluster_row_locker(relid, "s", LCS_FORKEYSHARE);
	end->table = psprintf("%s FORCE INDEX (%s)", end->table, name);
	end->has_key_lock = locker->table->has_key_lock;
	end->needs_entry = end->has_key_lock && !bms_is_subset(columns, kluster_key_columns(relid));
	lock = end->has_key_lock ? kluster_entry_lock_text(locker, "s", LCS_FORKEYSHARE, LockWaitSkip)
							 : kluster_attempt_text(locker, LCS_FORKEYSHARE, columns);
	if (end->needs_entry)
	{
		lock = psprintf("%s AND (SELECT 1 FROM %s AS u FORCE INDEX (%s)", lock, locker->name, name);
		for (int i = 0; i < key->count; i++)
			lock = psprintf("%s %s u.%s = s.%s", lock, i == 0 ? "WHERE" : "AND", end->columns[i],
							end->columns[i]);
		lock = psprintf("%s FOR SHARE SKIP LOCKED) IS NOT NULL", lock);
	}
	end->lock = MemoryContextStrdup(context, lock);
	return true;
}

static const KlusterKeyEnd *
read_end(const KlusterReference *reference, Oid relid)
{
	const KlusterForeignKeyEntry *key = reference->key;
	KlusterKeyEnd end = {0};
	Bitmapset *columns = NULL;

	if (!kluster_is_managed(relid) || !kluster_is_compared_by_shard(key))
		return NULL;
	end.shard = kluster_table(relid)->shard;
	end.table = psprintf("%s AS s", kluster_key_side(relid, NULL, 0).table);
	for (int i = 0; i < key->count; i++)
	{
		AttrNumber above = column_at(key, !reference->at_referenced, i)->varattno;
		AttrNumber column = get_attnum(relid, get_attname(other_table(reference), above, false));

		columns = bms_add_member(columns, column);
		end.columns[i] = MemoryContextStrdup(context, kluster_identifier(kluster_column_name(relid, column)));
		end.codecs[i] = codec_of(reference, i, kluster_longest_value(relid, column));
		if (end.codecs[i] == NULL)
			return NULL;
	}
	if (!reference->at_referenced && !add_lock(&end, key, relid, columns))
		return NULL;
	end.table = MemoryContextStrdup(context, end.table);
	return memcpy(MemoryContextAlloc(context, sizeof(end)), &end, sizeof(end));
}

const KlusterKeyEnd *
kluster_key_end(const KlusterReference *reference, Oid relid)
{
	Place place = {reference->key->constraint, relid, reference->at_referenced};
	const KlusterKeyEnd *end;
	const Entry *entry;

	if (!is_current)
		begin_cache();
	entry = hash_search(cache, &place, HASH_FIND, NULL);
	if (entry != NULL)
		return entry->end;
	end = read_end(reference, relid);
	((Entry *) hash_search(cache, &place, HASH_ENTER, NULL))->end = end;
	return end;
}
