/*
 * compute_key.c: foreign keys that no shard has, in the catalogs.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_foreign_data_wrapper.h"
#include "catalog/pg_foreign_server.h"
#include "foreign/foreign.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"

#include "index/index_sources.h"
#include "table/compute_key.h"
#include "table/foreign_key.h"
#include "table/table_shape.h"

static bool
depends_on(Oid constraint, Oid class)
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
		found = ((Form_pg_depend) GETSTRUCT(tuple))->refclassid == class;
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return found;
}

bool
kluster_is_compute_key(Oid constraint)
{
	return depends_on(constraint, ForeignServerRelationId);
}

bool
kluster_awaits_index(Oid constraint)
{
	return depends_on(constraint, ForeignDataWrapperRelationId);
}

void
kluster_set_awaits_index(Oid constraint, bool awaits)
{
	ObjectAddress key = {ConstraintRelationId, constraint};
	ObjectAddress wrapper = {ForeignDataWrapperRelationId,
							 GetForeignServerByName(KLUSTER_SERVER, false)->fdwid};

	if (awaits)
		recordDependencyOn(&key, &wrapper, DEPENDENCY_NORMAL);
	else
		(void) deleteDependencyRecordsForClass(key.classId, constraint, wrapper.classId, DEPENDENCY_NORMAL);
	kluster_invalidate_linked_tables(constraint);
	CommandCounterIncrement();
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
	List *entries = NIL;
	ListCell *cell;

	foreach(cell, kluster_foreign_keys_of(relid, 0))
		if (kluster_is_compute_key(lfirst_oid(cell)))
			entries = lappend(entries, kluster_read_foreign_key_entry(lfirst_oid(cell)));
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

static Bitmapset *
set_of(const AttrNumber *columns, int count)
{
	Bitmapset *set = NULL;

	for (int i = 0; i < count; i++)
		set = bms_add_member(set, columns[i]);
	return set;
}

/* Adds the keys of shards whose actions can set one of the columns, or delete rows. */
static List *
add_causes(List *keys, Oid relid, const Bitmapset *columns, bool deletes)
{
	ListCell *cell;

	foreach(cell, kluster_own_foreign_keys(relid))
	{
		const KlusterForeignKey *key = lfirst(cell);
		bool sets = kluster_sets_columns(key) && bms_overlap(columns, set_of(key->columns, key->count)) &&
					!kluster_has_index_source(relid, key->columns, key->count);

		if ((sets || (deletes && key->on_delete == FKCONSTR_ACTION_CASCADE)) &&
			!list_member_oid(keys, key->constraint) && !kluster_is_compute_key(key->constraint))
			keys = add_causes(lappend_oid(keys, key->constraint), key->referenced,
							  set_of(key->referenced_columns, key->count), true);
	}
	return keys;
}

List *
kluster_acting_on(Oid relid, const Bitmapset *columns)
{
	List *tables = NIL;
	ListCell *cell;

	foreach(cell, add_causes(NIL, relid, columns, false))
		tables = list_append_unique_oid(tables, kluster_foreign_key(lfirst_oid(cell))->referenced);
	return list_delete_oid(tables, relid);
}
