/*
 * own_tables.c: privileges for the extension's own tables (see own_tables.h).
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_authid.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "definitions/roles/own_tables.h"

/* A long document is in the TOAST table. */
static bool
has_passwords(Oid relid, Oid own_schema)
{
	Oid topology = get_relname_relid("topology", own_schema);

	return relid == topology ||
		   relid == GetSysCacheOid1(RELOID, Anum_pg_class_reltoastrelid, ObjectIdGetDatum(topology));
}

static bool
permits(const KlusterPermission *permission)
{
	Oid role = OidIsValid(permission->checkAsUser) ? permission->checkAsUser : GetUserId();
	Oid own_schema;

	if (permission->requiredPerms == 0 || superuser_arg(role) ||
		(!has_privs_of_role(role, ROLE_PG_READ_ALL_DATA) && !has_privs_of_role(role, ROLE_PG_WRITE_ALL_DATA)))
		return true;
	own_schema = get_namespace_oid("kluster", true);
	return !has_passwords(permission->relid, own_schema) &&
		   (permission->requiredPerms == ACL_SELECT || get_rel_namespace(permission->relid) != own_schema);
}

bool
kluster_permits_own_tables(const List *permissions, bool raises)
{
	const ListCell *cell;

	foreach(cell, permissions)
	{
		const KlusterPermission *permission = lfirst(cell);

		if (permits(permission))
			continue;
		if (raises)
			aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_TABLE, get_rel_name(permission->relid));
		return false;
	}
	return true;
}
