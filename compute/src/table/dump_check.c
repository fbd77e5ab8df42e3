/*
 * dump_check.c: refuses dumps that would silently lack the rows of sharded tables.
 *
 * pg_dump leaves out the rows of foreign tables without a word, and shows no warnings of the server. The server does not learn
 * its options, but its queries tell two of them. With --include-foreign-data it looks the server up before it lists the
 * tables. And it lists the large objects only if it dumps the data of the whole database.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_foreign_table.h"
#include "utils/guc.h"

#include "table/dump_check.h"
#include "table/table_shape.h"

static bool
has_sharded_tables(void)
{
	Relation catalog = table_open(ForeignTableRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	HeapTuple tuple;
	bool found = false;

	while (!found && HeapTupleIsValid(tuple = systable_getnext(scan)))
		found = kluster_is_sharded(((Form_pg_foreign_table) GETSTRUCT(tuple))->ftrelid);
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return found;
}

void
kluster_check_dump(const char *query)
{
	static bool has_listed_tables = false;
	static bool includes_rows = false;

	/* Backups have a longer name. They read the rows themselves. */
	if (query == NULL || application_name == NULL || strcmp(application_name, "pg_dump") != 0)
		return;
	if (strstr(query, "pg_foreign_table") != NULL)
		has_listed_tables = true;
	else if (!has_listed_tables && strstr(query, "pg_foreign_server") != NULL)
		includes_rows = true;
	else if (!includes_rows && strstr(query, "pg_largeobject_metadata") != NULL && has_sharded_tables())
		ereport(
			ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("this dump would not contain the rows of tables on shards"),
			 errhint(
				 "Use pg_dump with --include-foreign-data=kluster and without --jobs, or add --schema-only.")));
}
