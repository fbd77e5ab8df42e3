/*
 * stored_expressions.c: the expressions and queries that the catalogs have for an object.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_attrdef.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_index.h"
#include "catalog/pg_partitioned_table.h"
#include "catalog/pg_policy.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_rewrite.h"
#include "catalog/pg_statistic_ext.h"
#include "catalog/pg_trigger.h"
#include "catalog/pg_type.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"

#include "base/stored_expressions.h"

typedef struct Source
{
	Oid class;
	Oid catalog;
	Oid index; /* on its first column, which has the OID of the object */
} Source;

static const Source sources[] = {
	{AttrDefaultRelationId, AttrDefaultRelationId, AttrDefaultOidIndexId},
	{ConstraintRelationId, ConstraintRelationId, ConstraintOidIndexId},
	{PolicyRelationId, PolicyRelationId, PolicyOidIndexId},
	{ProcedureRelationId, ProcedureRelationId, ProcedureOidIndexId},
	{RelationRelationId, RelationRelationId, ClassOidIndexId},
	{RelationRelationId, IndexRelationId, IndexRelidIndexId},
	{RelationRelationId, PartitionedRelationId, PartitionedRelidIndexId},
	{RewriteRelationId, RewriteRelationId, RewriteOidIndexId},
	{StatisticExtRelationId, StatisticExtRelationId, StatisticExtOidIndexId},
	{TriggerRelationId, TriggerRelationId, TriggerOidIndexId},
	{TypeRelationId, TypeRelationId, TypeOidIndexId},
};

static List *
trees_in(const Source *source, Oid object)
{
	Relation catalog = table_open(source->catalog, AccessShareLock);
	TupleDesc columns = RelationGetDescr(catalog);
	List *trees = NIL;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple row;

	ScanKeyInit(&key, 1, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(object));
	scan = systable_beginscan(catalog, source->index, true, NULL, 1, &key);
	row = systable_getnext(scan);
	for (int i = 0; row != NULL && i < columns->natts; i++)
	{
		bool is_null;
		Datum value = heap_getattr(row, i + 1, columns, &is_null);

		if (!is_null && TupleDescAttr(columns, i)->atttypid == PG_NODE_TREEOID)
			trees = lappend(trees, stringToNode(TextDatumGetCString(value)));
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return trees;
}

List *
kluster_stored_expressions(Oid class, Oid object)
{
	List *trees = NIL;

	for (int i = 0; i < lengthof(sources); i++)
		if (sources[i].class == class)
			trees = list_concat(trees, trees_in(&sources[i], object));
	return trees;
}
