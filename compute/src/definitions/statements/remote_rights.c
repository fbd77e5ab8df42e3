/*
 * remote_rights.c: checks options of foreign tables, and names that are used in MySQL.
 */
#include "postgres.h"

#include "access/reloptions.h"
#include "catalog/namespace.h"
#include "catalog/pg_foreign_table.h"
#include "foreign/foreign.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"

#include "base/ddl_settings.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/statements/remote_rights.h"
#include "table/options.h"
#include "table/table_shape.h"

PG_FUNCTION_INFO_V1(kluster_fdw_validator);

/* Separates the names of database and schema in the name of a MySQL database. */
#define SEPARATOR "_$$_"

/*
 * CREATE FOREIGN TABLE ... (managed 'true'), as written by pg_dump, creates a new table in MySQL. Setting the
 * option later would take over an existing table.
 */
static bool
is_for_superusers(const char *option, bool later)
{
	return strcmp(option, "remote_database") == 0 || strcmp(option, "remote_table") == 0 ||
		   (later && (strcmp(option, "managed") == 0 || strcmp(option, KLUSTER_STAMPS) == 0));
}

void
kluster_check_remote_option(const char *name, bool later)
{
	if (is_for_superusers(name, later) && !superuser())
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("permission denied to set option %s of a foreign table", name),
				 errdetail("It can give access to tables of other users, so only superusers may set it.")));
}

static void
check_options(List *options, bool later)
{
	ListCell *cell;

	foreach(cell, options)
		kluster_check_remote_option(lfirst_node(DefElem, cell)->defname, later);
}

static bool
is_of_cluster(const char *server)
{
	ForeignServer *found = GetForeignServerByName(server, true);

	return found != NULL && strcmp(GetForeignDataWrapper(found->fdwid)->fdwname, "kluster_fdw") == 0;
}

/*
 * Refuses tables that name their MySQL table themselves: after a change of name, schema or column they would
 * access other data.
 */
static void
require_own_place(Oid relid)
{
	if (kluster_is_sharded(relid) && kluster_names_its_place(relid) && !superuser())
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("permission denied to alter foreign table \"%s\"", get_rel_name(relid)),
				 errdetail(
					 "It has the option remote_database or remote_table, so only superusers may alter it.")));
}

static void
check_alteration(const AlterTableStmt *statement, Oid relid)
{
	ListCell *cell;

	require_own_place(relid);
	foreach(cell, statement->cmds)
	{
		const AlterTableCmd *command = lfirst_node(AlterTableCmd, cell);

		if (command->subtype != AT_GenericOptions && command->subtype != AT_AlterColumnGenericOptions)
			continue;
		if (!kluster_is_sharded(relid))
			continue;
		if (kluster_is_managed(relid) && !kluster_local_ddl)
			ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
							errmsg("cannot change options of table \"%s\"", get_rel_name(relid)),
							errdetail("They say where its rows are. A change would not move the rows."),
							errhint("The job expand_cluster moves a table to another shard.")));
		check_options(castNode(List, command->def), true);
	}
}

/*
 * Refuses the separator in names. Otherwise schema "c" of database "a_$$_b" would have the same tables as
 * schema "b_$$_c" of database "a".
 */
static void
check_name(const char *name, const char *what)
{
	size_t length = name == NULL ? 0 : strlen(name);

	if (name == NULL)
		return;
	if (strstr(name, SEPARATOR) != NULL || strncmp(name, SEPARATOR + 1, strlen(SEPARATOR) - 1) == 0 ||
		(length >= 3 && strncmp(name + length - 3, SEPARATOR, 3) == 0))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_NAME), errmsg("invalid name of a %s: \"%s\"", what, name),
				 errdetail("\"%s\" separates the names of databases and schemas on the shards.", SEPARATOR)));
}

static void
check_renaming(const RenameStmt *statement)
{
	if (statement->renameType == OBJECT_SCHEMA)
		check_name(statement->newname, "schema");
	else if (statement->relation != NULL)
		require_own_place(RangeVarGetRelid(statement->relation, NoLock, true));
}

void
kluster_check_remote_rights(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_CreateForeignTableStmt:
			if (is_of_cluster(((CreateForeignTableStmt *) statement)->servername))
				check_options(((CreateForeignTableStmt *) statement)->options, false);
			break;
		case T_AlterTableStmt:
		{
			Oid relid = RangeVarGetRelid(castNode(AlterTableStmt, statement)->relation, NoLock, true);

			if (OidIsValid(relid))
				check_alteration(castNode(AlterTableStmt, statement), relid);
			break;
		}
		case T_RenameStmt:
			check_renaming(castNode(RenameStmt, statement));
			break;
		case T_AlterObjectSchemaStmt:
			if (castNode(AlterObjectSchemaStmt, statement)->relation != NULL)
				require_own_place(
					RangeVarGetRelid(castNode(AlterObjectSchemaStmt, statement)->relation, NoLock, true));
			break;
		case T_CreateSchemaStmt:
		{
			CreateSchemaStmt *schema = castNode(CreateSchemaStmt, statement);

			check_name(schema->schemaname != NULL ? schema->schemaname : get_rolespec_name(schema->authrole),
					   "schema");
			break;
		}
		case T_CreatedbStmt:
			check_name(castNode(CreatedbStmt, statement)->dbname, "database");
			break;
		default:
			break;
	}
}

Datum
kluster_fdw_validator(PG_FUNCTION_ARGS)
{
	List *given = untransformRelOptions(PG_GETARG_DATUM(0));
	Oid catalog = PG_GETARG_OID(1);
	ListCell *cell;

	foreach(cell, given)
	{
		kluster_check_option(lfirst_node(DefElem, cell), catalog);
		/* Checked again, because the table may have been renamed while ALTER waited for its lock. */
		if (catalog == ForeignTableRelationId && !kluster_replaying())
			kluster_check_remote_option(lfirst_node(DefElem, cell)->defname, false);
	}
	PG_RETURN_VOID();
}
