/*
 * role_rights.c: the rules of PostgreSQL 16 for CREATEROLE, also in earlier versions.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_authid.h"
#include "commands/defrem.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "utils/acl.h"
#include "utils/syscache.h"

#include "definitions/roles/role_rights.h"

/*
 * Superusers administer all roles. Nobody else can administer a superuser, regardless of granted memberships.
 * Missing roles are ignored here, because PostgreSQL reports them.
 */
static void
require_admin(Oid role, const char *action)
{
	char *name;

	if (!OidIsValid(role) || superuser() || (is_admin_of_role(GetUserId(), role) && !superuser_arg(role)))
		return;
	name = GetUserNameFromId(role, false);
	ereport(ERROR,
			(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
			 errmsg("permission denied to %s role \"%s\"", action, name),
			 errdetail("Only superusers and roles with the ADMIN option on role \"%s\" may do that.", name)));
}

static void
require_admin_of_specs(List *roles, const char *action)
{
	ListCell *cell;

	foreach(cell, roles)
		require_admin(get_rolespec_oid(lfirst_node(RoleSpec, cell), true), action);
}

static bool
may_create_databases(void)
{
	HeapTuple tuple = SearchSysCache1(AUTHOID, ObjectIdGetDatum(GetUserId()));
	bool may = HeapTupleIsValid(tuple) && ((Form_pg_authid) GETSTRUCT(tuple))->rolcreatedb;

	if (HeapTupleIsValid(tuple))
		ReleaseSysCache(tuple);
	return may;
}

static DefElem *
find_option(List *options, const char *name)
{
	ListCell *cell;

	foreach(cell, options)
		if (strcmp(lfirst_node(DefElem, cell)->defname, name) == 0)
			return lfirst_node(DefElem, cell);
	return NULL;
}

/*
 * Users can only grant attributes that they have themselves. The other attributes require a superuser in
 * every version.
 */
static void
check_attributes(List *options)
{
	DefElem *create_databases = find_option(options, "createdb");

	if (create_databases != NULL && defGetBoolean(create_databases) && !superuser() &&
		!may_create_databases())
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
						errmsg("permission denied to give the attribute CREATEDB"),
						errdetail("Only roles with the attribute CREATEDB may give it.")));
}

static void
check_creation(const CreateRoleStmt *statement)
{
	DefElem *joined = find_option(statement->options, "addroleto");

	check_attributes(statement->options);
	if (joined != NULL)
		require_admin_of_specs(castNode(List, joined->arg), "grant");
}

static void
check_change(const AlterRoleStmt *statement)
{
	Oid role = get_rolespec_oid(statement->role, true);
	bool only_password =
		list_length(statement->options) == 1 && find_option(statement->options, "password") != NULL;

	if (role == GetUserId() && only_password)
		return;
	require_admin(role, "alter");
	check_attributes(statement->options);
}

static void
check_grant(const GrantRoleStmt *statement)
{
	ListCell *cell;

	foreach(cell, statement->granted_roles)
		require_admin(get_role_oid(lfirst_node(AccessPriv, cell)->priv_name, true),
					  statement->is_grant ? "grant" : "revoke");
}

void
kluster_check_role_rights(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_CreateRoleStmt:
			check_creation(castNode(CreateRoleStmt, statement));
			break;
		case T_AlterRoleStmt:
			check_change(castNode(AlterRoleStmt, statement));
			break;
		case T_AlterRoleSetStmt:
		{
			RoleSpec *spec = castNode(AlterRoleSetStmt, statement)->role;
			Oid role = spec == NULL ? InvalidOid : get_rolespec_oid(spec, true);

			if (role != GetUserId())
				require_admin(role, "alter");
			break;
		}
		case T_DropRoleStmt:
			require_admin_of_specs(castNode(DropRoleStmt, statement)->roles, "drop");
			break;
		case T_GrantRoleStmt:
			check_grant(castNode(GrantRoleStmt, statement));
			break;
		case T_RenameStmt:
			if (castNode(RenameStmt, statement)->renameType == OBJECT_ROLE)
				require_admin(get_role_oid(castNode(RenameStmt, statement)->subname, true), "rename");
			break;
		case T_CommentStmt:
			if (castNode(CommentStmt, statement)->objtype == OBJECT_ROLE)
				require_admin(get_role_oid(strVal(castNode(CommentStmt, statement)->object), true),
							  "comment on");
			break;
		case T_SecLabelStmt:
			if (castNode(SecLabelStmt, statement)->objtype == OBJECT_ROLE)
				require_admin(get_role_oid(strVal(castNode(SecLabelStmt, statement)->object), true), "label");
			break;
		default:
			break;
	}
}
