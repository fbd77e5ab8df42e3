/*
 * part.c: the partitions that `distribute_by` generates, which are called the parts of their table.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/dependency.h"
#include "catalog/pg_class.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_partitioned_table.h"
#include "miscadmin.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "table/part.h"

/* The beginning of the application_name. */
#define MANAGER "kluster"

void
kluster_mark_as_part(Oid table, Oid partition)
{
	ObjectAddress whole;
	ObjectAddress part;

	ObjectAddressSet(whole, RelationRelationId, table);
	ObjectAddressSet(part, RelationRelationId, partition);
	recordDependencyOn(&part, &whole, DEPENDENCY_AUTO);
}

Oid
kluster_table_of_part(Oid relid)
{
	Relation catalog;
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple row;
	Oid table = InvalidOid;
	int count = 0;

	if (!get_rel_relispartition(relid) || get_rel_relkind(relid) != RELKIND_FOREIGN_TABLE)
		return InvalidOid;
	ScanKeyInit(&keys[0], Anum_pg_depend_classid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(RelationRelationId));
	ScanKeyInit(&keys[1], Anum_pg_depend_objid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(relid));
	catalog = table_open(DependRelationId, AccessShareLock);
	scan = systable_beginscan(catalog, DependDependerIndexId, true, NULL, lengthof(keys), keys);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
	{
		Form_pg_depend dependency = (Form_pg_depend) GETSTRUCT(row);

		if (dependency->refclassid != RelationRelationId || dependency->deptype != DEPENDENCY_AUTO ||
			dependency->objsubid != 0)
			continue;
		table = dependency->refobjid;
		count++;
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return count > 1 ? table : InvalidOid;
}

bool
kluster_has_hash_key(Oid relid)
{
	HeapTuple row = SearchSysCache1(PARTRELID, ObjectIdGetDatum(relid));
	bool is_hash;

	if (!HeapTupleIsValid(row))
		return false;
	is_hash = ((Form_pg_partitioned_table) GETSTRUCT(row))->partstrat == PARTITION_STRATEGY_HASH;
	ReleaseSysCache(row);
	return is_hash;
}

static List *
hash_partitions(Oid relid)
{
	return kluster_has_hash_key(relid) ? find_inheritance_children(relid, NoLock) : NIL;
}

List *
kluster_table_parts(Oid relid)
{
	List *parts = NIL;
	ListCell *cell;

	foreach(cell, hash_partitions(relid))
		if (kluster_table_of_part(lfirst_oid(cell)) == relid)
			parts = lappend_oid(parts, lfirst_oid(cell));
	return parts;
}

bool
kluster_is_distributed(Oid relid)
{
	ListCell *cell;

	foreach(cell, hash_partitions(relid))
		if (kluster_table_of_part(lfirst_oid(cell)) == relid)
			return true;
	return false;
}

bool
kluster_manages_parts(void)
{
	return application_name != NULL && strncmp(application_name, MANAGER, strlen(MANAGER)) == 0 &&
		   superuser_arg(GetSessionUserId());
}
