/* reference_end.c: the tables at the other end of a foreign key, as their shards are asked for values. */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "catalog/partition.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "partitioning/partdesc.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/partcache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/catalog_cache.h"
#include "base/quote.h"
#include "constraints/key_text.h"
#include "constraints/reference_end.h"
#include "read/locking/lock_text.h"
#include "read/routing/key_values.h"
#include "read/row_digest.h"
#include "read/snapshot_rows.h"
#include "remote/connections/level.h"
#include "remote/statements/together.h"
#include "remote/transactions/isolation.h"
#include "table/keys/key_form.h"
#include "table/keys/overflow.h"
#include "table/mirrors.h"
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

static KlusterCatalogCache cache = {"ends of keys", sizeof(Place), sizeof(Entry)};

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

/* `row`: NULL for all partitions. */
static List *
add_tables(List *tables, const KlusterReference *reference, const KlusterKeyRow *row, Oid relid)
{
	Relation table = table_open(relid, RowShareLock);
	Oid only;

	if (table->rd_rel->relkind != RELKIND_PARTITIONED_TABLE)
		tables = lappend_oid(tables, relid);
	else if (row != NULL &&
			 kluster_only_partition(table, other_table(reference), 1, equalities(reference, row),
									&(KlusterParameters){NULL}, &only) == KLUSTER_CONFINED)
		tables = add_tables(tables, reference, row, only);
	else if (reference->at_referenced || row == NULL)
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
	MemoryContext caller = MemoryContextSwitchTo(cache.context);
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
	end->lock = MemoryContextStrdup(cache.context, lock);
	return true;
}

static const KlusterKeyEnd *
read_end(const KlusterReference *reference, Oid relid)
{
	const KlusterForeignKeyEntry *key = reference->key;
	KlusterKeyEnd end = {0};
	Bitmapset *columns = NULL;
	StringInfoData fields;

	if (!kluster_is_managed(relid) || !kluster_is_compared_by_shard(key))
		return NULL;
	end.shard = kluster_table(relid)->shard;
	end.table = psprintf("%s AS s", kluster_key_side(relid, NULL, 0).table);
	initStringInfo(&fields);
	for (int i = 0; i < key->count; i++)
	{
		AttrNumber above = column_at(key, !reference->at_referenced, i)->varattno;
		AttrNumber column = get_attnum(relid, get_attname(other_table(reference), above, false));

		columns = bms_add_member(columns, column);
		appendStringInfoString(&fields, i == 0 ? "" : ", ");
		kluster_append_whole_column(&fields, relid, column, "s");
		end.columns[i] =
			MemoryContextStrdup(cache.context, kluster_identifier(kluster_column_name(relid, column)));
		end.codecs[i] = codec_of(reference, i, kluster_longest_value(relid, column));
		if (end.codecs[i] == NULL)
			return NULL;
	}
	if (!reference->at_referenced && !add_lock(&end, key, relid, columns))
		return NULL;
	end.table = MemoryContextStrdup(cache.context, end.table);
	end.fields = MemoryContextStrdup(cache.context, fields.data);
	return memcpy(MemoryContextAlloc(cache.context, sizeof(end)), &end, sizeof(end));
}

const KlusterKeyEnd *
kluster_key_end(const KlusterReference *reference, Oid relid)
{
	Place place = {reference->key->constraint, relid, reference->at_referenced};
	const KlusterKeyEnd *end;
	const Entry *entry;

	entry = kluster_find_cached(&cache, &place);
	if (entry != NULL)
		return entry->end;
	end = read_end(reference, relid);
	((Entry *) kluster_add_cached(&cache, &place))->end = end;
	return end;
}

List *
kluster_add_key_literals(List *literals, const KlusterKeyEnd *end, int width, const KlusterKeyRow *row)
{
	StringInfoData text;

	initStringInfo(&text);
	for (int i = 0; i < width; i++)
	{
		kluster_append_value(&text, end->codecs[i], row->values[i]);
		literals = lappend(literals, pstrdup(text.data));
		resetStringInfo(&text);
	}
	pfree(text.data);
	return literals;
}

/* Without a list the shard can keep the statement prepared. */
void
kluster_append_key_rows(StringInfo sql, const KlusterKeyEnd *end, int width, const List *literals,
						bool as_range)
{
	int count = list_length(literals);

	appendStringInfo(sql, " FROM %s WHERE ", end->table);
	if (count == width)
	{
		for (int i = 0; i < width; i++)
			appendStringInfo(sql, as_range ? "%1$s%2$s >= %3$s AND %2$s <= %3$s" : "%s%s = %s",
							 i == 0 ? "" : " AND ", end->columns[i], (char *) list_nth(literals, i));
		return;
	}
	for (int i = 0; i < width; i++)
		appendStringInfo(sql, "%c%s", i == 0 ? '(' : ',', end->columns[i]);
	for (int i = 0; i < count; i++)
		appendStringInfo(sql, "%s%s",
						 i == 0			  ? ") IN (("
						 : i % width == 0 ? "),("
										  : ",",
						 (char *) list_nth(literals, i));
	appendStringInfoString(sql, "))");
}

static bool
is_divided_alike(Relation one, Relation other)
{
	PartitionKey keys[2] = {RelationGetPartitionKey(one), RelationGetPartitionKey(other)};
	bool is = keys[1] != NULL && keys[0]->strategy == PARTITION_STRATEGY_HASH &&
			  keys[1]->strategy == PARTITION_STRATEGY_HASH && keys[0]->partnatts == keys[1]->partnatts &&
			  RelationGetPartitionDesc(one, true)->nparts == RelationGetPartitionDesc(other, true)->nparts;

	for (int i = 0; is && i < keys[0]->partnatts; i++)
		is = keys[0]->partattrs[i] > 0 && keys[1]->partattrs[i] > 0 &&
			 strcmp(get_attname(RelationGetRelid(one), keys[0]->partattrs[i], false),
					get_attname(RelationGetRelid(other), keys[1]->partattrs[i], false)) == 0;
	return is;
}

/* The table above the changed one is not locked if a statement names the partition. Then it is not worth a wait. */
Oid
kluster_likely_table(const KlusterReference *reference)
{
	Oid above = get_rel_relispartition(reference->changed) ? get_partition_parent(reference->changed, true)
														   : InvalidOid;
	Oid likely = InvalidOid;
	Relation own;
	Relation referenced;

	if (!OidIsValid(above) || !ConditionalLockRelationOid(above, AccessShareLock))
		return InvalidOid;
	own = table_open(above, NoLock);
	referenced = table_open(reference->key->referenced, RowShareLock);
	for (int i = is_divided_alike(own, referenced) ? RelationGetPartitionDesc(own, true)->nparts : 0;
		 --i >= 0;)
		if (i < RelationGetPartitionDesc(referenced, true)->nparts &&
			RelationGetPartitionDesc(own, true)->oids[i] == reference->changed)
			likely = RelationGetPartitionDesc(referenced, true)->oids[i];
	table_close(referenced, NoLock);
	table_close(own, AccessShareLock);
	if (!OidIsValid(likely))
		return InvalidOid;
	LockRelationOid(likely, RowShareLock);
	return kluster_is_managed(likely) &&
				   kluster_table(likely)->shard == kluster_table(reference->changed)->shard
			   ? likely
			   : InvalidOid;
}

typedef struct Wanted
{
	KlusterRowDigest digest; /* first, as the key */
	Oid table;
} Wanted;

typedef struct Locating
{
	int width;
	KlusterCodec *codecs[INDEX_MAX_KEYS];
	HTAB *wanted;
} Locating;

/* By their literals, because equal values need not have the same bytes. */
static Wanted *
wanted_for(const Locating *locating, const Datum *values)
{
	StringInfoData text;
	KlusterRowDigest digest;
	Wanted *wanted;
	bool is_known;

	initStringInfo(&text);
	for (int i = 0; i < locating->width; i++)
	{
		kluster_append_value(&text, locating->codecs[i], values[i]);
		appendStringInfoChar(&text, ',');
	}
	digest = kluster_row_digest(text.data, text.len);
	pfree(text.data);
	wanted = hash_search(locating->wanted, &digest, HASH_ENTER, &is_known);
	if (!is_known)
		wanted->table = InvalidOid;
	return wanted;
}

/* NULL if the table cannot be asked. */
static KlusterPartQuery *
query_for(const KlusterReference *reference, Oid relid, const List *rows)
{
	const KlusterKeyEnd *end = kluster_key_end(reference, relid);
	KlusterPartQuery *query;
	List *literals = NIL;
	StringInfoData sql;
	uint32 shard;
	const ListCell *cell;

	if (end == NULL)
		return NULL;
	shard = kluster_reading_shard(end->shard);
	foreach(cell, rows)
		literals = kluster_add_key_literals(literals, end, reference->key->count, lfirst(cell));
	initStringInfo(&sql);
	appendStringInfo(&sql, "SELECT %s", end->fields);
	kluster_append_key_rows(&sql, end, reference->key->count, literals, false);
	list_free_deep(literals);
	query = palloc(sizeof(KlusterPartQuery));
	*query = (KlusterPartQuery){kluster_connection(shard, KLUSTER_READ), sql.data, .types = 1,
								.context = CurrentMemoryContext};
	if (kluster_uses_snapshots())
		kluster_require_table_in_snapshot(relid, shard);
	return query;
}

static void
take_found_values(const Locating *locating, KlusterResult *result, Oid relid)
{
	Datum found[INDEX_MAX_KEYS];
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
	{
		for (int i = 0; i < locating->width; i++)
			found[i] = kluster_read_value(locating->codecs[i], values[i], lengths[i]);
		wanted_for(locating, found)->table = relid;
	}
	kluster_close(result);
}

Oid *
kluster_locate_values(const KlusterReference *reference, const List *rows)
{
	Oid *tables = palloc(sizeof(Oid) * list_length(rows));
	MemoryContext own =
		AllocSetContextCreate(CurrentMemoryContext, "kluster located values", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(own);
	HASHCTL control = {.keysize = sizeof(KlusterRowDigest), .entrysize = sizeof(Wanted), .hcxt = own};
	Locating locating = {reference->key->count};
	List *asked = NIL;
	List *queries = NIL;
	const ListCell *cell;

	locating.wanted =
		hash_create("kluster located values", 16, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	foreach(cell, kluster_tables_with_value(reference, NULL))
	{
		KlusterPartQuery *query = query_for(reference, lfirst_oid(cell), rows);

		if (query == NULL)
			continue;
		asked = lappend_oid(asked, lfirst_oid(cell));
		queries = lappend(queries, query);
	}
	for (int i = 0; queries != NIL && i < locating.width; i++)
	{
		const Var *column = column_at(reference->key, false, i);

		locating.codecs[i] = kluster_codec(column->vartype, column->vartypmod);
	}
	kluster_start_together(queries, kluster_writing_level());
	foreach(cell, queries)
		take_found_values(&locating, ((KlusterPartQuery *) lfirst(cell))->result,
						  list_nth_oid(asked, foreach_current_index(cell)));
	foreach(cell, rows)
		tables[foreach_current_index(cell)] =
			queries == NIL ? InvalidOid
						   : wanted_for(&locating, ((const KlusterKeyRow *) lfirst(cell))->values)->table;
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(own);
	return tables;
}
