/*
 * chosen_shard.c: tables whose shard nobody has named (see chosen_shard.h).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/indexing.h"
#include "catalog/pg_class.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_foreign_data_wrapper.h"
#include "catalog/pg_foreign_table.h"
#include "catalog/pg_type.h"
#include "commands/defrem.h"
#include "foreign/foreign.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/rel.h"
#include "utils/syscache.h"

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
	Relation catalog = table_open(ForeignTableRelationId, RowExclusiveLock);
	int column = Anum_pg_foreign_table_ftoptions;
	ArrayBuildState *options = NULL;
	bool is_null = false;
	Datum value;
	HeapTuple row;
	ListCell *cell;

	foreach(cell, GetForeignTable(relid)->options)
	{
		DefElem *option = lfirst_node(DefElem, cell);
		char *text = strcmp(option->defname, "shard") == 0
						 ? (shard == KLUSTER_ALL_SHARDS ? "shard=all" : psprintf("shard=%u", shard))
						 : psprintf("%s=%s", option->defname, defGetString(option));

		options = accumArrayResult(options, CStringGetTextDatum(text), false, TEXTOID, CurrentMemoryContext);
	}
	value = makeArrayResult(options, CurrentMemoryContext);
	row = heap_modify_tuple_by_cols(SearchSysCacheCopy1(FOREIGNTABLEREL, ObjectIdGetDatum(relid)),
									RelationGetDescr(catalog), 1, &column, &value, &is_null);
	CatalogTupleUpdate(catalog, &row->t_self, row);
	table_close(catalog, RowExclusiveLock);
	CacheInvalidateRelcacheByRelid(relid);
	CommandCounterIncrement();
}
