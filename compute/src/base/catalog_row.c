/*
 * catalog_row.c: changes a row of a catalog that describes something of a table.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/indexing.h"
#include "utils/inval.h"

#include "base/catalog_row.h"

void
kluster_update_catalog_row(Oid catalog, HeapTuple row, Oid table)
{
	Relation rows = table_open(catalog, RowExclusiveLock);

	CatalogTupleUpdate(rows, &row->t_self, row);
	table_close(rows, RowExclusiveLock);
	CacheInvalidateRelcacheByRelid(table);
	CommandCounterIncrement();
}
