/*
 * ddl_drop.c: DROP TABLE and DROP INDEX with sharded tables.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/catalog.h"
#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "definitions/keys/ddl_index.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/statements/ddl_drop.h"
#include "definitions/tables/ddl_track.h"
#include "table/dump.h"
#include "table/part.h"
#include "table/shown/shown_list.h"
#include "table/table_shape.h"

bool
kluster_names_sharded(const DropStmt *statement)
{
	ListCell *cell;

	if (statement->removeType != OBJECT_TABLE)
		return false;
	foreach(cell, statement->objects)
	{
		RangeVar *name = makeRangeVarFromNameList(lfirst(cell));
		Oid relid = RangeVarGetRelid(name, NoLock, true);

		if (OidIsValid(relid) && kluster_has_own_indexes(relid))
			return true;
	}
	return false;
}

/* Runs before the lock, because a waiting lock request already blocks others. */
static void
check_allowed(const RangeVar *name, Oid relid, Oid former, void *argument)
{
	char relkind = get_rel_relkind(relid);

	if (relkind == '\0')
		return;

	if (relkind != RELKIND_RELATION && relkind != RELKIND_PARTITIONED_TABLE && !kluster_is_sharded(relid))
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE), errmsg("\"%s\" is not a table", name->relname)));
	if (!object_ownercheck(RelationRelationId, relid, GetUserId()) &&
		!object_ownercheck(NamespaceRelationId, get_rel_namespace(relid), GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, get_relkind_objtype(relkind), name->relname);
	if (IsCatalogRelationOid(relid))
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
						errmsg("permission denied: \"%s\" is a system catalog", name->relname)));
}

static void
report_missing(const RangeVar *name, bool missing_ok)
{
	if (!missing_ok)
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_TABLE), errmsg("table \"%s\" does not exist", name->relname)));
	ereport(NOTICE, (errmsg("table \"%s\" does not exist, skipping", name->relname)));
}

/* With --clean, a dump drops the parts one by one, and then their table. No part goes with another object, such as a schema. */
static void
release_part(Oid relid)
{
	if (!OidIsValid(kluster_table_of_part(relid)) ||
		!object_ownercheck(RelationRelationId, relid, GetUserId()))
		return;
	LockRelationOid(relid, AccessExclusiveLock);
	(void) deleteDependencyRecordsForClass(RelationRelationId, relid, RelationRelationId, DEPENDENCY_AUTO);
	CommandCounterIncrement();
}

void
kluster_prepare_drop(const DropStmt *statement)
{
	bool is_foreign = statement->removeType == OBJECT_FOREIGN_TABLE;
	ListCell *cell;

	if (kluster_replaying() || !(is_foreign || statement->removeType == OBJECT_TABLE))
		return;
	foreach(cell, statement->objects)
	{
		Oid relid = RangeVarGetRelid(makeRangeVarFromNameList(lfirst(cell)), NoLock, true);

		if (kluster_restores_dump())
			release_part(relid);
		else if (is_foreign && kluster_is_managed(relid) && !kluster_shows_parts())
			ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
							errmsg("\"%s\" is not a foreign table", get_rel_name(relid)),
							errhint("Use DROP TABLE to remove a table.")));
	}
}

void
kluster_drop_tables(const DropStmt *statement)
{
	ObjectAddresses *objects = new_object_addresses();
	ListCell *cell;

	foreach(cell, statement->objects)
	{
		RangeVar *name = makeRangeVarFromNameList(lfirst(cell));
		Oid relid = RangeVarGetRelidExtended(name, AccessExclusiveLock, RVR_MISSING_OK, check_allowed, NULL);
		ObjectAddress address;

		if (!OidIsValid(relid))
		{
			report_missing(name, statement->missing_ok);
			continue;
		}
		ObjectAddressSet(address, RelationRelationId, relid);
		add_exact_object_address(&address, objects);
	}
	kluster_drop_together(objects, statement->behavior);
	free_object_addresses(objects);
}

Oid
kluster_table_of_concurrent_drop(const DropStmt *statement)
{
	Oid index;
	Oid table;

	/* PostgreSQL refuses several indexes, and CASCADE. */
	if (statement->removeType != OBJECT_INDEX || !statement->concurrent ||
		list_length(statement->objects) != 1 || statement->behavior != DROP_RESTRICT)
		return InvalidOid;
	index = RangeVarGetRelid(makeRangeVarFromNameList(linitial(statement->objects)), NoLock, true);
	if (!OidIsValid(index) || get_rel_relkind(index) != RELKIND_PARTITIONED_INDEX)
		return InvalidOid;
	table = kluster_table_of_index(index);
	return kluster_is_sharded(table) || kluster_is_distributed(table) ? table : InvalidOid;
}
