/*
 * index_function.c: finds the indexes that call a function.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/index.h"
#include "catalog/pg_class.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_proc.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"

#include "index/index_function.h"

void
kluster_invalidate_indexes_with(Oid function)
{
	Relation catalog = table_open(DependRelationId, AccessShareLock);
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple tuple;

	ScanKeyInit(&keys[0], Anum_pg_depend_refclassid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(ProcedureRelationId));
	ScanKeyInit(&keys[1], Anum_pg_depend_refobjid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(function));
	scan = systable_beginscan(catalog, DependReferenceIndexId, true, NULL, lengthof(keys), keys);
	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		Form_pg_depend user = (Form_pg_depend) GETSTRUCT(tuple);
		Oid table = user->classid == RelationRelationId ? IndexGetRelation(user->objid, true) : InvalidOid;

		if (get_rel_relkind(table) != RELKIND_FOREIGN_TABLE)
			continue;
		CacheInvalidateRelcacheByRelid(user->objid);
		CacheInvalidateRelcacheByRelid(table);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
}
