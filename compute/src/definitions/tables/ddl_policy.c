/*
 * ddl_policy.c: policies of sharded tables.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/relation.h"
#include "access/table.h"
#include "catalog/indexing.h"
#include "catalog/pg_class.h"
#include "catalog/pg_policy.h"
#include "storage/lmgr.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "definitions/tables/ddl_policy.h"
#include "table/table_shape.h"

/* The lock prevents that PostgreSQL reads the row from the catalog again. */
HeapTuple
kluster_begin_policy(Oid relid)
{
	HeapTuple table;

	LockRelationOid(relid, AccessExclusiveLock);
	table = SearchSysCache1(RELOID, ObjectIdGetDatum(relid));
	if (!HeapTupleIsValid(table))
		elog(ERROR, "there is no table %u", relid);
	((Form_pg_class) GETSTRUCT(table))->relkind = RELKIND_RELATION;
	return table;
}

void
kluster_end_policy(HeapTuple table)
{
	((Form_pg_class) GETSTRUCT(table))->relkind = RELKIND_FOREIGN_TABLE;
	ReleaseSysCache(table);
}

static Oid
table_of(Oid policy)
{
	Relation catalog = table_open(PolicyRelationId, AccessShareLock);
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;
	Oid relid;

	ScanKeyInit(&key, Anum_pg_policy_oid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(policy));
	scan = systable_beginscan(catalog, PolicyOidIndexId, true, NULL, 1, &key);
	tuple = systable_getnext(scan);
	relid = HeapTupleIsValid(tuple) ? ((Form_pg_policy) GETSTRUCT(tuple))->polrelid : InvalidOid;
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return relid;
}

/*
 * PostgreSQL looks at the kind of the opened table. It reads the table again after it has dropped the policy, so the kind
 * need not be restored.
 */
void
kluster_before_policy_drop(Oid policy)
{
	Oid relid = table_of(policy);
	Relation relation;

	if (!OidIsValid(relid) || !kluster_is_sharded(relid))
		return;
	relation = relation_open(relid, AccessExclusiveLock);
	relation->rd_rel->relkind = RELKIND_RELATION;
	relation_close(relation, NoLock);
}

void
kluster_set_row_security(Oid relid, AlterTableType command)
{
	Relation catalog = table_open(RelationRelationId, RowExclusiveLock);
	HeapTuple tuple = SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(relid));
	Form_pg_class form = (Form_pg_class) GETSTRUCT(tuple);

	if (command == AT_EnableRowSecurity || command == AT_DisableRowSecurity)
		form->relrowsecurity = command == AT_EnableRowSecurity;
	else
		form->relforcerowsecurity = command == AT_ForceRowSecurity;
	CatalogTupleUpdate(catalog, &tuple->t_self, tuple);
	heap_freetuple(tuple);
	table_close(catalog, RowExclusiveLock);
}
