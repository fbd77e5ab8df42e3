/*
 * databases.c: the databases of this server (see databases.h).
 */
#include "postgres.h"

#include "access/heapam.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_database.h"
#include "utils/snapmgr.h"

#include "cluster/lease/databases.h"

typedef struct Database
{
	Oid oid;
	NameData name;
} Database;

/* Without a database, no index can be opened. */
List *
kluster_list_databases(void)
{
	MemoryContext caller = CurrentMemoryContext;
	List *databases = NIL;
	Relation catalog;
	TableScanDesc scan;
	HeapTuple tuple;

	StartTransactionCommand();
	(void) GetTransactionSnapshot();
	MemoryContextSwitchTo(caller);
	catalog = table_open(DatabaseRelationId, AccessShareLock);
	scan = table_beginscan_catalog(catalog, 0, NULL);
	while ((tuple = heap_getnext(scan, ForwardScanDirection)) != NULL)
	{
		Form_pg_database form = (Form_pg_database) GETSTRUCT(tuple);
		Database *database = palloc(sizeof(Database));

		*database = (Database){form->oid, form->datname};
		databases = lappend(databases, database);
	}
	table_endscan(scan);
	table_close(catalog, AccessShareLock);
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
	return databases;
}

const char *
kluster_database_name_in(List *databases, Oid database)
{
	ListCell *cell;

	foreach(cell, databases)
		if (((Database *) lfirst(cell))->oid == database)
			return NameStr(((Database *) lfirst(cell))->name);
	return NULL;
}

Oid
kluster_database_oid_in(List *databases, const char *name)
{
	ListCell *cell;

	foreach(cell, databases)
		if (strcmp(NameStr(((Database *) lfirst(cell))->name), name) == 0)
			return ((Database *) lfirst(cell))->oid;
	return InvalidOid;
}
