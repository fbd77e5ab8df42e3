/*
 * role_statement.c: executes statements about roles.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/pg_authid.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "utils/acl.h"
#include "utils/guc.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "definitions/roles/role_statement.h"

/* Replaces CURRENT_USER and similar words by a name, because the first superuser executes the statement. */
static void
name_role(RoleSpec *role)
{
	if (role == NULL || role->roletype == ROLESPEC_CSTRING || role->roletype == ROLESPEC_PUBLIC)
		return;
	role->rolename = get_rolespec_name(role);
	role->roletype = ROLESPEC_CSTRING;
}

static void
name_roles(List *roles)
{
	ListCell *cell;

	foreach(cell, roles)
		name_role(lfirst_node(RoleSpec, cell));
}

static GrantRoleStmt *
grant_of(const char *role, List *members, bool with_admin)
{
	GrantRoleStmt *grant = makeNode(GrantRoleStmt);
	AccessPriv *granted = makeNode(AccessPriv);

	granted->priv_name = pstrdup(role);
	grant->granted_roles = list_make1(granted);
	grant->grantee_roles = members;
	grant->is_grant = true;
	if (with_admin)
		kluster_add_grant_option(grant, "admin", true);
	return grant;
}

static List *
spec_of(const char *name)
{
	RoleSpec *role = makeNode(RoleSpec);

	role->roletype = ROLESPEC_CSTRING;
	role->rolename = pstrdup(name);
	return list_make1(role);
}

static List *
grants_into(List *roles, const char *member)
{
	List *grants = NIL;
	ListCell *cell;

	foreach(cell, roles)
		grants = lappend(grants, grant_of(lfirst_node(RoleSpec, cell)->rolename, spec_of(member), false));
	return grants;
}

/* Removes IN ROLE, ROLE and ADMIN from CREATE ROLE, and returns them as GRANT statements. */
static List *
take_memberships(CreateRoleStmt *statement)
{
	List *grants = NIL;
	ListCell *cell;

	foreach(cell, statement->options)
	{
		const DefElem *option = lfirst_node(DefElem, cell);
		bool joins = strcmp(option->defname, "addroleto") == 0;
		bool administered = strcmp(option->defname, "adminmembers") == 0;

		if (!joins && !administered && strcmp(option->defname, "rolemembers") != 0)
			continue;
		name_roles(castNode(List, option->arg));
		grants = joins
					 ? list_concat(grants, grants_into(castNode(List, option->arg), statement->role))
					 : lappend(grants, grant_of(statement->role, castNode(List, option->arg), administered));
		statement->options = foreach_delete_current(statement->options, cell);
	}
	return grants;
}

/* Is it ALTER GROUP … ADD USER or DROP USER? */
static bool
changes_members_only(const AlterRoleStmt *statement)
{
	return list_length(statement->options) == 1 &&
		   strcmp(linitial_node(DefElem, statement->options)->defname, "rolemembers") == 0;
}

static bool
is_about_roles(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_CreateRoleStmt:
		case T_AlterRoleStmt:
		case T_DropRoleStmt:
		case T_GrantRoleStmt:
			return true;
		case T_AlterRoleSetStmt:
			/* FROM CURRENT would take the settings of another user, and RESET ALL resets more for a superuser. */
			return castNode(AlterRoleSetStmt, statement)->setstmt->kind != VAR_SET_CURRENT &&
				   castNode(AlterRoleSetStmt, statement)->setstmt->kind != VAR_RESET_ALL;
		case T_RenameStmt:
			return castNode(RenameStmt, statement)->renameType == OBJECT_ROLE;
		default:
			return false;
	}
}

/*
 * Changes the statement so that any superuser can execute it with the same result. Returns true if it is only
 * about memberships, which follow the rules above.
 */
static bool
prepare(Node *statement, KlusterRoleStatement *work)
{
	if (IsA(statement, CreateRoleStmt))
	{
		work->created = castNode(CreateRoleStmt, statement)->role;
		work->memberships = take_memberships(castNode(CreateRoleStmt, statement));
	}
	else if (IsA(statement, AlterRoleSetStmt))
		name_role(castNode(AlterRoleSetStmt, statement)->role);
	else if (IsA(statement, DropRoleStmt))
		name_roles(castNode(DropRoleStmt, statement)->roles);
	else if (IsA(statement, AlterRoleStmt))
	{
		AlterRoleStmt *alter = castNode(AlterRoleStmt, statement);

		name_role(alter->role);
		if (changes_members_only(alter))
		{
			name_roles(castNode(List, linitial_node(DefElem, alter->options)->arg));
			return true;
		}
	}
	else if (IsA(statement, GrantRoleStmt))
	{
		name_roles(castNode(GrantRoleStmt, statement)->grantee_roles);
		castNode(GrantRoleStmt, statement)->grantor = NULL;
		return true;
	}
	return false;
}

PlannedStmt *
kluster_begin_role_statement(KlusterRoleStatement *work, PlannedStmt *planned, bool permitted)
{
	memset(work, 0, sizeof(*work));
	if (!is_about_roles(planned->utilityStmt))
		return planned;
	planned = copyObject(planned);
	work->elevated = prepare(planned->utilityStmt, work) || permitted;
	/* The creator would grant this membership, and only on this node. It gets one in any case. */
	if (work->created != NULL && GetConfigOption("createrole_self_grant", true, false) != NULL)
	{
		work->settings = NewGUCNestLevel();
		(void) set_config_option("createrole_self_grant", "", PGC_USERSET, PGC_S_SESSION, GUC_ACTION_SAVE,
								 true, 0, false);
	}
	if (work->elevated)
		work->elevation = kluster_elevate();
	return planned;
}

static void
execute_grant(GrantRoleStmt *grant)
{
	KlusterElevation elevation = kluster_elevate();

	kluster_grant_role(grant);
	kluster_end_elevation(&elevation);
	CommandCounterIncrement();
}

void
kluster_end_role_statement(const KlusterRoleStatement *work)
{
	ListCell *cell;

	if (work->elevated)
		kluster_end_elevation(&work->elevation);
	if (work->settings != 0)
		AtEOXact_GUC(true, work->settings);
	if (work->created == NULL)
		return;
	CommandCounterIncrement();
	if (!superuser())
		kluster_give_admin(work->created, GetUserNameFromId(GetUserId(), false));
	foreach(cell, work->memberships)
		execute_grant(lfirst(cell));
}

static bool
inherits(const char *role)
{
	HeapTuple tuple = SearchSysCache1(AUTHNAME, CStringGetDatum(role));
	bool does = HeapTupleIsValid(tuple) && ((Form_pg_authid) GETSTRUCT(tuple))->rolinherit;

	if (HeapTupleIsValid(tuple))
		ReleaseSysCache(tuple);
	return does;
}

void
kluster_give_admin(const char *role, const char *creator)
{
	GrantRoleStmt *grant = grant_of(role, spec_of(creator), true);

	/* PostgreSQL 16 has already created the membership, but without these options. */
	kluster_add_grant_option(grant, "inherit", inherits(creator));
	kluster_add_grant_option(grant, "set", true);
	execute_grant(grant);
}
