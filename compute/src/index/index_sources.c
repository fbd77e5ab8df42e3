/*
 * index_sources.c: reads the sources of index columns from the catalogs.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/sysattr.h"
#include "access/table.h"
#include "catalog/pg_index.h"
#include "optimizer/optimizer.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"

#include "index/index_column.h"
#include "index/index_sources.h"

/* Adds attribute numbers with the offset of pull_varattnos(). */
static void
add_sources(HeapTuple tuple, TupleDesc description, Bitmapset **sources)
{
	static const AttrNumber fields[] = {Anum_pg_index_indexprs, Anum_pg_index_indpred};
	Form_pg_index index = (Form_pg_index) GETSTRUCT(tuple);

	for (int i = 0; i < index->indnkeyatts; i++)
		if (index->indkey.values[i] != 0)
			*sources = bms_add_member(*sources, index->indkey.values[i] - FirstLowInvalidHeapAttributeNumber);
	for (int i = 0; i < lengthof(fields); i++)
	{
		bool is_null;
		Datum expressions = heap_getattr(tuple, fields[i], description, &is_null);

		if (!is_null)
			pull_varattnos(stringToNode(TextDatumGetCString(expressions)), 1, sources);
	}
}

bool
kluster_has_index_source(Oid relid, const AttrNumber *columns, int count)
{
	Relation catalog = table_open(IndexRelationId, AccessShareLock);
	Bitmapset *sources = NULL;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;

	ScanKeyInit(&key, Anum_pg_index_indrelid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(relid));
	scan = systable_beginscan(catalog, IndexIndrelidIndexId, true, NULL, 1, &key);
	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
		if (kluster_has_index_columns(((Form_pg_index) GETSTRUCT(tuple))->indexrelid))
			add_sources(tuple, RelationGetDescr(catalog), &sources);
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	for (int i = 0; i < count; i++)
		if (bms_is_member(columns[i] - FirstLowInvalidHeapAttributeNumber, sources))
			return true;
	/* An expression can read the whole row. */
	return bms_is_member(-FirstLowInvalidHeapAttributeNumber, sources);
}
