/*
 * compute_key.c: foreign keys that compute nodes enforce, in the catalogs.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_foreign_server.h"
#include "foreign/foreign.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"

#include "table/compute_key.h"
#include "table/foreign_key.h"
#include "table/table_shape.h"

#define REMEMBERED_TABLES 512

/*
 * Tables without any compute key, each at the place of its OID. Every statement that changes rows asks for these keys, and
 * most tables have none.
 */
static Oid without_keys[REMEMBERED_TABLES];
static uint64 invalidations = 0;

static void
forget_table(Datum argument, Oid relid)
{
	invalidations++;
	if (OidIsValid(relid))
		without_keys[relid % REMEMBERED_TABLES] = InvalidOid;
	else
		memset(without_keys, 0, sizeof(without_keys));
}

bool
kluster_is_compute_key(Oid constraint)
{
	Relation catalog = table_open(DependRelationId, AccessShareLock);
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple tuple;
	bool found = false;

	ScanKeyInit(&keys[0], Anum_pg_depend_classid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(ConstraintRelationId));
	ScanKeyInit(&keys[1], Anum_pg_depend_objid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(constraint));
	scan = systable_beginscan(catalog, DependDependerIndexId, true, NULL, 2, keys);
	while (!found && HeapTupleIsValid(tuple = systable_getnext(scan)))
		found = ((Form_pg_depend) GETSTRUCT(tuple))->refclassid == ForeignServerRelationId;
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return found;
}

void
kluster_invalidate_linked_tables(Oid constraint)
{
	const KlusterForeignKeyEntry *entry = kluster_read_foreign_key_entry(constraint);

	CacheInvalidateRelcacheByRelid(entry->relid);
	CacheInvalidateRelcacheByRelid(entry->referenced);
}

void
kluster_mark_compute_key(Oid constraint)
{
	ObjectAddress key;
	ObjectAddress server;

	ObjectAddressSet(key, ConstraintRelationId, constraint);
	ObjectAddressSet(server, ForeignServerRelationId, get_foreign_server_oid(KLUSTER_SERVER, false));
	recordDependencyOn(&key, &server, DEPENDENCY_NORMAL);
	kluster_invalidate_linked_tables(constraint);
	CommandCounterIncrement();
}

/* All entries of compute keys that name the table. */
static List *
entries_of(Oid relid)
{
	static bool is_registered = false;
	uint64 before = invalidations;
	List *entries = NIL;
	ListCell *cell;

	if (!is_registered)
		CacheRegisterRelcacheCallback(forget_table, (Datum) 0);
	is_registered = true;
	if (without_keys[relid % REMEMBERED_TABLES] == relid)
		return NIL;
	foreach(cell, kluster_foreign_keys_of(relid, 0))
		if (kluster_is_compute_key(lfirst_oid(cell)))
			entries = lappend(entries, kluster_read_foreign_key_entry(lfirst_oid(cell)));
	if (entries == NIL && invalidations == before)
		without_keys[relid % REMEMBERED_TABLES] = relid;
	return entries;
}

List *
kluster_compute_keys_from(Oid relid)
{
	List *keys = NIL;
	ListCell *cell;

	foreach(cell, entries_of(relid))
	{
		KlusterForeignKeyEntry *entry = lfirst(cell);

		if (entry->relid == relid && !kluster_is_for_referenced_partition(entry))
			keys = lappend(keys, entry);
	}
	return keys;
}

List *
kluster_compute_keys_to(Oid relid)
{
	List *keys = NIL;
	ListCell *cell;

	foreach(cell, entries_of(relid))
	{
		KlusterForeignKeyEntry *entry = lfirst(cell);

		if (entry->referenced == relid &&
			!(kluster_is_inherited_entry(entry) && kluster_is_compute_key(entry->parent)))
			keys = lappend(keys, entry);
	}
	return keys;
}

bool
kluster_has_compute_key_on(Oid relid, const Bitmapset *columns)
{
	ListCell *cell;

	foreach(cell, entries_of(relid))
	{
		const KlusterForeignKeyEntry *entry = lfirst(cell);

		for (int i = 0; i < entry->count; i++)
			if ((entry->relid == relid && bms_is_member(entry->columns[i], columns)) ||
				(entry->referenced == relid && bms_is_member(entry->referenced_columns[i], columns)))
				return true;
	}
	return false;
}
