/*
 * manager_login.c: recognizes the manager, and admits it to closed databases.
 *
 * PostgreSQL offers that exception only to background processes. Its check reads the session's own cached row of pg_database, so
 * this copy says "open" until the end of the login. If the row is loaded again before the check, the login fails as usual.
 */
#include "postgres.h"

/* The headers of GSS may be missing; the structures are the same without it. */
#undef ENABLE_GSS

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_database.h"
#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/catcache.h"
#include "utils/fmgroids.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "base/own_program.h"
#include "manager_login.h"

bool
kluster_is_manager(const Port *port)
{
	return kluster_program_named(port->application_name) != KLUSTER_APPLICATION &&
		   superuser_arg(get_role_oid(port->user_name, true));
}

/* InvalidOid unless it is closed. get_database_oid() needs an index that a login cannot always open yet. */
static Oid
closed_database(const char *name)
{
	Relation catalog = table_open(DatabaseRelationId, AccessShareLock);
	Oid found = InvalidOid;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple row;

	ScanKeyInit(&key, Anum_pg_database_datname, BTEqualStrategyNumber, F_NAMEEQ, CStringGetDatum(name));
	scan = systable_beginscan(catalog, DatabaseNameIndexId, criticalSharedRelcachesBuilt, NULL, 1, &key);
	row = systable_getnext(scan);
	if (HeapTupleIsValid(row) && !((Form_pg_database) GETSTRUCT(row))->datallowconn)
		found = ((Form_pg_database) GETSTRUCT(row))->oid;
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return found;
}

/* GRANT would store the changed row. */
static void
restore_cache(void *argument)
{
	CatalogCacheFlushCatalog(DatabaseRelationId);
}

void
kluster_enter_closed_database(const char *database)
{
	static MemoryContextCallback after_login = {restore_cache, NULL};
	Oid closed = closed_database(database);
	HeapTuple row;

	if (!OidIsValid(closed) || closed == Template0DbOid)
		return;
	row = SearchSysCache1(DATABASEOID, ObjectIdGetDatum(closed));
	if (!HeapTupleIsValid(row))
		return;
	MemoryContextRegisterResetCallback(TopTransactionContext, &after_login);
	((Form_pg_database) GETSTRUCT(row))->datallowconn = true;
	ReleaseSysCache(row);
}
