/*
 * ddl_scope.c: the statements that wait for all other DDL. If one of them came before an open transaction in the log, the other
 * compute nodes would refuse the statements of that transaction, or get another result.
 */
#include "postgres.h"

#include "commands/dbcommands.h"
#include "commands/defrem.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"

#include "definitions/log/ddl_turn.h"
#include "definitions/statements/ddl_scope.h"

static bool
takes_rights_away(const AlterRoleStmt *statement)
{
	static const char *const attributes[] = {"superuser", "createrole",	   "createdb",
											 "inherit",	  "isreplication", "bypassrls"};
	ListCell *cell;

	foreach(cell, statement->options)
		for (size_t i = 0; i < lengthof(attributes); i++)
			if (strcmp(lfirst_node(DefElem, cell)->defname, attributes[i]) == 0 &&
				!boolVal(lfirst_node(DefElem, cell)->arg))
				return true;
	/* ALTER GROUP … DROP USER */
	return statement->action < 0;
}

static bool
concerns_cluster(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_AlterRoleStmt:
			return takes_rights_away(castNode(AlterRoleStmt, statement));
		case T_GrantRoleStmt:
			return !castNode(GrantRoleStmt, statement)->is_grant;
		case T_GrantStmt:
			return !castNode(GrantStmt, statement)->is_grant &&
				   castNode(GrantStmt, statement)->objtype == OBJECT_DATABASE;
		case T_RenameStmt:
			return castNode(RenameStmt, statement)->renameType == OBJECT_ROLE;
		case T_AlterOwnerStmt:
			return castNode(AlterOwnerStmt, statement)->objectType == OBJECT_DATABASE;
		case T_DropRoleStmt:
		case T_DropOwnedStmt:
		case T_ReassignOwnedStmt:
			return true;
		default:
			return false;
	}
}

static bool
concerns_database(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_GrantStmt:
		{
			const GrantStmt *grant = castNode(GrantStmt, statement);

			return grant->targtype == ACL_TARGET_ALL_IN_SCHEMA ||
				   (!grant->is_grant &&
					(grant->objtype == OBJECT_SCHEMA || grant->objtype == OBJECT_LANGUAGE));
		}
		case T_RenameStmt:
			return castNode(RenameStmt, statement)->renameType == OBJECT_SCHEMA;
		case T_AlterOwnerStmt:
			return castNode(AlterOwnerStmt, statement)->objectType == OBJECT_SCHEMA;
		case T_AlterObjectSchemaStmt:
			return castNode(AlterObjectSchemaStmt, statement)->objectType == OBJECT_EXTENSION;
		case T_AlterDefaultPrivilegesStmt:
		case T_AlterExtensionStmt:
		case T_CreateCastStmt:
			return true;
		default:
			return false;
	}
}

KlusterLock *
kluster_scope_of(Node *statement)
{
	if (IsA(statement, DropdbStmt))
		return kluster_database_scope(castNode(DropdbStmt, statement)->dbname);
	if (concerns_cluster(statement))
		return kluster_cluster_scope();
	return concerns_database(statement) ? kluster_database_scope(get_database_name(MyDatabaseId)) : NULL;
}
