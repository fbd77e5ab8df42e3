/* table_keys.c: the foreign keys of tables, cached because every change of rows asks for them. */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/indexing.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_depend.h"
#include "utils/fmgroids.h"
#include "utils/hsearch.h"
#include "utils/inval.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "base/catalog_cache.h"
#include "table/foreign_key.h"
#include "table/table_keys.h"

typedef struct TableKeys
{
	Oid relid; /* first, as the key of the cache */
	List *to;
	List *from;
	List *disabled;
	Bitmapset *columns;
} TableKeys;

static MemoryContext context = NULL;
static HTAB *cache = NULL;
static bool is_current = false;

static void
invalidate(Datum argument, int catalog, uint32 hash)
{
	is_current = false;
}

static void
invalidate_table(Datum argument, Oid relid)
{
	if (is_current && (!OidIsValid(relid) || hash_search(cache, &relid, HASH_FIND, NULL) != NULL))
		is_current = false;
}

/* A disabled key depends on the whole table, and not only on its columns. */
static bool
find_mark(Oid constraint, Oid relid, bool removes)
{
	LOCKMODE mode = removes ? RowExclusiveLock : AccessShareLock;
	Relation catalog = table_open(DependRelationId, mode);
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple tuple;
	bool found = false;

	ScanKeyInit(&keys[0], Anum_pg_depend_classid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(ConstraintRelationId));
	ScanKeyInit(&keys[1], Anum_pg_depend_objid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(constraint));
	scan = systable_beginscan(catalog, DependDependerIndexId, true, NULL, 2, keys);
	while (!found && HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		Form_pg_depend form = (Form_pg_depend) GETSTRUCT(tuple);

		found = form->refclassid == RelationRelationId && form->refobjid == relid && form->refobjsubid == 0 &&
				form->deptype == DEPENDENCY_NORMAL;
		if (found && removes)
			CatalogTupleDelete(catalog, &tuple->t_self);
	}
	systable_endscan(scan);
	table_close(catalog, mode);
	return found;
}

static void
begin_cache(void)
{
	HASHCTL control = {.keysize = sizeof(Oid), .entrysize = sizeof(TableKeys)};

	if (context == NULL)
	{
		context = AllocSetContextCreate(CacheMemoryContext, "kluster foreign keys", ALLOCSET_SMALL_SIZES);
		CacheRegisterSyscacheCallback(CONSTROID, invalidate, (Datum) 0);
		kluster_watch_relations(invalidate_table);
	}
	MemoryContextReset(context);
	control.hcxt = context;
	cache = hash_create("kluster foreign keys", 64, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	is_current = true;
}

static void
add_key(TableKeys *keys, List **list, const KlusterForeignKeyEntry *key, const AttrNumber *columns)
{
	bool is_disabled = find_mark(key->constraint, keys->relid, false);
	MemoryContext caller = MemoryContextSwitchTo(context);

	if (is_disabled)
		keys->disabled = lappend_oid(keys->disabled, key->constraint);
	*list = lappend_oid(*list, key->constraint);
	for (int i = 0; i < key->count; i++)
		keys->columns = bms_add_member(keys->columns, columns[i]);
	MemoryContextSwitchTo(caller);
}

/* Valid until the next call. */
static const TableKeys *
keys_of(Oid relid)
{
	TableKeys found = {relid};
	TableKeys *kept;
	ListCell *cell;

	if (!is_current)
		begin_cache();
	kept = hash_search(cache, &relid, HASH_FIND, NULL);
	if (kept != NULL)
		return kept;
	foreach(cell, kluster_foreign_keys_of(relid, 0))
	{
		const KlusterForeignKeyEntry *key = kluster_read_foreign_key_entry(lfirst_oid(cell));

		if (key->referenced == relid && !kluster_is_inherited_entry(key))
			add_key(&found, &found.to, key, key->referenced_columns);
		if (key->relid == relid && !kluster_is_for_referenced_partition(key))
			add_key(&found, &found.from, key, key->columns);
	}
	kept = hash_search(cache, &relid, HASH_ENTER, NULL);
	*kept = found;
	return kept;
}

List *
kluster_keys_to(Oid relid)
{
	return list_copy(keys_of(relid)->to);
}

List *
kluster_keys_from(Oid relid)
{
	return list_copy(keys_of(relid)->from);
}

Bitmapset *
kluster_foreign_key_columns(Oid relid)
{
	return bms_copy(keys_of(relid)->columns);
}

bool
kluster_is_disabled_key(Oid relid, Oid constraint)
{
	return list_member_oid(keys_of(relid)->disabled, constraint);
}

static void
add_mark(Oid constraint, Oid relid)
{
	recordDependencyOn(&(ObjectAddress){ConstraintRelationId, constraint},
					   &(ObjectAddress){RelationRelationId, relid}, DEPENDENCY_NORMAL);
}

void
kluster_inherit_disabled_keys(Oid table, Oid part)
{
	ListCell *cell;

	if (keys_of(table)->disabled == NIL)
		return;
	foreach(cell, kluster_foreign_keys_of(part, 0))
	{
		Oid origin = lfirst_oid(cell);

		while (OidIsValid(origin) && !kluster_is_disabled_key(table, origin))
			origin = kluster_read_foreign_key_entry(origin)->parent;
		if (OidIsValid(origin))
			add_mark(lfirst_oid(cell), part);
	}
	CacheInvalidateRelcacheByRelid(part);
	CommandCounterIncrement();
}

void
kluster_switch_keys(Oid relid, bool disables)
{
	ListCell *cell;

	foreach(cell, kluster_foreign_keys_of(relid, 0))
		if (!find_mark(lfirst_oid(cell), relid, !disables) && disables)
			add_mark(lfirst_oid(cell), relid);
	CacheInvalidateRelcacheByRelid(relid);
	CommandCounterIncrement();
}
