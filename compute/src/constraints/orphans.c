/* orphans.c: kluster.orphans(), which finds values that violate the foreign keys of a table. */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "constraints/reference_check.h"
#include "table/table_keys.h"

/* For each key. */
#define MOST_VALUES 100

PG_FUNCTION_INFO_V1(kluster_orphans);

static void
return_values(ReturnSetInfo *out, const KlusterForeignKeyEntry *key)
{
	ListCell *cell;

	foreach(cell, key->not_valid ? NIL : kluster_orphaned_values(key->constraint, MOST_VALUES))
	{
		Datum values[] = {CStringGetTextDatum(key->name), CStringGetTextDatum(lfirst(cell))};
		bool nulls[lengthof(values)] = {false};

		tuplestore_putvalues(out->setResult, out->setDesc, values, nulls);
	}
}

/* A cast of the table's owner must not change the session of a superuser. */
Datum
kluster_orphans(PG_FUNCTION_ARGS)
{
	Oid relid = PG_GETARG_OID(0);
	Oid user;
	int context;
	int level;
	ListCell *cell;

	if (!object_ownercheck(RelationRelationId, relid, GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_TABLE, get_rel_name(relid));
	LockRelationOid(relid, AccessShareLock);
	InitMaterializedSRF(fcinfo, 0);
	GetUserIdAndSecContext(&user, &context);
	SetUserIdAndSecContext(user, context | SECURITY_RESTRICTED_OPERATION);
	level = NewGUCNestLevel();
	foreach(cell, kluster_keys_from(relid))
		return_values((ReturnSetInfo *) fcinfo->resultinfo, kluster_read_foreign_key_entry(lfirst_oid(cell)));
	AtEOXact_GUC(false, level);
	SetUserIdAndSecContext(user, context);
	return (Datum) 0;
}
