/*
 * stored_key.c: replaces the hash key of a partitioned table in the catalogs.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/heap.h"
#include "catalog/indexing.h"
#include "catalog/pg_am.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_partitioned_table.h"
#include "catalog/pg_type.h"
#include "commands/defrem.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "definitions/distribution/stored_key.h"
#include "definitions/tables/ddl_track.h"

/* A key that a subtransaction has given to a table of this transaction. PostgreSQL keeps such a table in its cache. */
typedef struct Stored
{
	Relation table;
	SubTransactionId owner;
} Stored;

/* In TopTransactionContext. */
static List *stored = NIL;

static Datum
value_of(HeapTuple row, AttrNumber column)
{
	bool is_null;
	Datum value = SysCacheGetAttr(PARTRELID, row, column, &is_null);

	return is_null ? (Datum) 0 : value;
}

KlusterHashKey *
kluster_read_key(Oid relid)
{
	HeapTuple row = SearchSysCacheCopy1(PARTRELID, ObjectIdGetDatum(relid));
	KlusterHashKey *key = palloc0(sizeof(KlusterHashKey));
	Form_pg_partitioned_table form;
	const oidvector *classes;
	const oidvector *collations;
	Datum expressions;

	KLUSTER_ASSERT(row != NULL);
	form = (Form_pg_partitioned_table) GETSTRUCT(row);
	classes = (const oidvector *) DatumGetPointer(value_of(row, Anum_pg_partitioned_table_partclass));
	collations = (const oidvector *) DatumGetPointer(value_of(row, Anum_pg_partitioned_table_partcollation));
	expressions = value_of(row, Anum_pg_partitioned_table_partexprs);
	key->count = form->partnatts;
	memcpy(key->columns, form->partattrs.values, sizeof(AttrNumber) * key->count);
	memcpy(key->classes, classes->values, sizeof(Oid) * key->count);
	memcpy(key->collations, collations->values, sizeof(Oid) * key->count);
	if (expressions != (Datum) 0)
		key->expressions = stringToNode(TextDatumGetCString(expressions));
	return key;
}

void
kluster_follow_column(Oid relid, KlusterHashKey *key, int part)
{
	Oid type;
	int32 modifier;

	get_atttypetypmodcoll(relid, key->columns[part], &type, &modifier, &key->collations[part]);
	key->classes[part] = GetDefaultOpClass(type, HASH_AM_OID);
}

KlusterHashKey *
kluster_key_of_columns(Oid relid, const List *columns)
{
	KlusterHashKey *key = palloc0(sizeof(KlusterHashKey));

	KLUSTER_ASSERT(list_length(columns) <= PARTITION_MAX_KEYS);
	key->count = list_length(columns);
	for (int i = 0; i < key->count; i++)
	{
		key->columns[i] = get_attnum(relid, strVal(list_nth(columns, i)));
		kluster_follow_column(relid, key, i);
	}
	return key;
}

/* PostgreSQL never reads a key again while it keeps the table in its cache. */
static void
forget_key(Relation table)
{
	if (table->rd_partkeycxt != NULL)
		MemoryContextDelete(table->rd_partkeycxt);
	table->rd_partkeycxt = NULL;
	table->rd_partkey = NULL;
}

/* The columns of the key depend on their table, and the table on all else that the key needs. */
static bool
is_of_key(Relation table, const FormData_pg_depend *dependency)
{
	if (dependency->refclassid == RelationRelationId && dependency->refobjid == RelationGetRelid(table))
		return dependency->deptype == DEPENDENCY_INTERNAL && dependency->refobjsubid == 0;
	return dependency->objsubid == 0 && dependency->deptype == DEPENDENCY_NORMAL &&
		   dependency->refclassid != NamespaceRelationId &&
		   dependency->refclassid != AccessMethodRelationId &&
		   !(dependency->refclassid == TypeRelationId && dependency->refobjid == table->rd_rel->reloftype);
}

void
kluster_remove_key(Oid relid)
{
	Relation table = table_open(relid, NoLock);
	Relation catalog = table_open(DependRelationId, RowExclusiveLock);
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple row;

	KLUSTER_ASSERT(kluster_has_exclusive_lock(relid));
	ScanKeyInit(&keys[0], Anum_pg_depend_classid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(RelationRelationId));
	ScanKeyInit(&keys[1], Anum_pg_depend_objid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(relid));
	scan = systable_beginscan(catalog, DependDependerIndexId, true, NULL, lengthof(keys), keys);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
		if (is_of_key(table, (Form_pg_depend) GETSTRUCT(row)))
			CatalogTupleDelete(catalog, &row->t_self);
	systable_endscan(scan);
	table_close(catalog, RowExclusiveLock);
	RemovePartitionKeyByRelId(relid);
	forget_key(table);
	table_close(table, NoLock);
	CommandCounterIncrement();
}

static void
forget_stored(void *argument)
{
	stored = NIL;
}

static void
remember(Relation table)
{
	MemoryContext caller = MemoryContextSwitchTo(TopTransactionContext);
	Stored *entry = palloc(sizeof(Stored));

	if (stored == NIL)
	{
		MemoryContextCallback *forget = palloc0(sizeof(MemoryContextCallback));

		forget->func = forget_stored;
		MemoryContextRegisterResetCallback(TopTransactionContext, forget);
	}
	*entry = (Stored){table, GetCurrentSubTransactionId()};
	stored = lappend(stored, entry);
	MemoryContextSwitchTo(caller);
}

void
kluster_store_key(Oid relid, const KlusterHashKey *key)
{
	Relation table = table_open(relid, NoLock);
	KlusterHashKey own = *key;

	KLUSTER_ASSERT(kluster_has_exclusive_lock(relid));
	forget_key(table);
	if (table->rd_createSubid != InvalidSubTransactionId && IsSubTransaction())
		remember(table);
	StorePartitionKey(table, PARTITION_STRATEGY_HASH, (int16) own.count, own.columns, own.expressions,
					  own.classes, own.collations);
	table_close(table, NoLock);
	CommandCounterIncrement();
}

/* PostgreSQL frees such a table only after this call, at the end of the subtransaction to which it belongs then. */
void
kluster_end_stored_keys(SubTransactionId mine, SubTransactionId parent, bool committed)
{
	ListCell *cell;

	foreach(cell, stored)
	{
		Stored *entry = lfirst(cell);

		if (entry->owner != mine)
			continue;
		entry->owner = parent;
		if (!committed)
			forget_key(entry->table);
		/* From there on, the key and the table are rolled back together. */
		if (!committed || entry->table->rd_createSubid == mine || entry->table->rd_createSubid == parent)
			stored = foreach_delete_current(stored, cell);
	}
}
