/*
 * chosen_shard.c: tables whose shard nobody has named (see chosen_shard.h).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/pg_class.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_foreign_data_wrapper.h"
#include "foreign/foreign.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"

#include "definitions/placement/chosen_shard.h"
#include "table/options.h"
#include "table/table_shape.h"

void
kluster_mark_chosen_shard(Oid relid)
{
	ObjectAddress table;
	ObjectAddress wrapper;

	ObjectAddressSet(table, RelationRelationId, relid);
	ObjectAddressSet(wrapper, ForeignDataWrapperRelationId,
					 GetForeignServer(GetForeignTable(relid)->serverid)->fdwid);
	(void) deleteDependencyRecordsForClass(RelationRelationId, relid, ForeignDataWrapperRelationId,
										   DEPENDENCY_NORMAL);
	recordDependencyOn(&table, &wrapper, DEPENDENCY_NORMAL);
	CommandCounterIncrement();
}

uint32
kluster_chosen_shard(Oid relid)
{
	Relation catalog = table_open(DependRelationId, AccessShareLock);
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple row;
	uint32 shard = 0;

	ScanKeyInit(&keys[0], Anum_pg_depend_classid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(RelationRelationId));
	ScanKeyInit(&keys[1], Anum_pg_depend_objid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(relid));
	scan = systable_beginscan(catalog, DependDependerIndexId, true, NULL, 2, keys);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
		if (((Form_pg_depend) GETSTRUCT(row))->refclassid == ForeignDataWrapperRelationId)
			shard = kluster_read_place(relid)->shard;
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return shard;
}

void
kluster_set_shard_option(Oid relid, uint32 shard)
{
	kluster_set_table_option(relid, "shard", shard == KLUSTER_ALL_SHARDS ? "all" : psprintf("%u", shard));
}
