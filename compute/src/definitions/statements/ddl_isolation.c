/*
 * ddl_isolation.c: finds the statements that cannot work on a snapshot.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "nodes/parsenodes.h"
#include "utils/lsyscache.h"

#include "definitions/statements/ddl_isolation.h"
#include "remote/transactions/isolation.h"

static bool
will_be_permanent(const RangeVar *name)
{
	return name->relpersistence != RELPERSISTENCE_TEMP &&
		   (name->schemaname == NULL || strcmp(name->schemaname, "pg_temp") != 0);
}

static bool
is_permanent(const RangeVar *name)
{
	Oid relid = name == NULL ? InvalidOid : RangeVarGetRelid(name, NoLock, true);

	return OidIsValid(relid) && get_rel_persistence(relid) != RELPERSISTENCE_TEMP &&
		   get_rel_relkind(relid) != RELKIND_VIEW && get_rel_relkind(relid) != RELKIND_MATVIEW;
}

static bool
is_there(const RangeVar *name)
{
	return OidIsValid(get_relname_relid(name->relname, RangeVarGetCreationNamespace(name)));
}

static bool
names_any_relation(const List *names)
{
	const ListCell *cell;

	foreach(cell, names)
		if (OidIsValid(RangeVarGetRelid(makeRangeVarFromNameList(lfirst(cell)), NoLock, true)))
			return true;
	return false;
}

static bool
drop_changes_tables(const DropStmt *drop)
{
	const ListCell *cell;

	if ((drop->removeType == OBJECT_VIEW || drop->removeType == OBJECT_MATVIEW ||
		 drop->removeType == OBJECT_SEQUENCE) &&
		!names_any_relation(drop->objects))
		return false;
	if (drop->removeType != OBJECT_TABLE && drop->removeType != OBJECT_INDEX)
		return drop->behavior == DROP_CASCADE || drop->removeType == OBJECT_FOREIGN_TABLE;
	foreach(cell, drop->objects)
		if (is_permanent(makeRangeVarFromNameList(lfirst(cell))))
			return true;
	return false;
}

static bool
changes_only_catalogs(const AlterTableStmt *statement)
{
	const ListCell *cell;

	foreach(cell, statement->cmds)
		switch (lfirst_node(AlterTableCmd, cell)->subtype)
		{
			case AT_EnableTrig:
			case AT_EnableAlwaysTrig:
			case AT_EnableReplicaTrig:
			case AT_DisableTrig:
			case AT_EnableTrigAll:
			case AT_DisableTrigAll:
			case AT_EnableTrigUser:
			case AT_DisableTrigUser:
			case AT_EnableRule:
			case AT_DisableRule:
			case AT_EnableRowSecurity:
			case AT_DisableRowSecurity:
			case AT_ForceRowSecurity:
			case AT_NoForceRowSecurity:
			case AT_ChangeOwner:
			case AT_SetStatistics:
				break;
			default:
				return false;
		}
	return true;
}

static bool
changes_tables(const Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_CreateStmt:
		case T_CreateForeignTableStmt:
			return will_be_permanent(((const CreateStmt *) statement)->relation) &&
				   !(((const CreateStmt *) statement)->if_not_exists &&
					 is_there(((const CreateStmt *) statement)->relation));
		case T_CreateTableAsStmt:
			return ((const CreateTableAsStmt *) statement)->objtype == OBJECT_TABLE &&
				   will_be_permanent(((const CreateTableAsStmt *) statement)->into->rel);
		case T_AlterTableStmt:
			return is_permanent(((const AlterTableStmt *) statement)->relation) &&
				   !changes_only_catalogs((const AlterTableStmt *) statement);
		case T_IndexStmt:
			return is_permanent(((const IndexStmt *) statement)->relation);
		case T_RenameStmt:
			return is_permanent(((const RenameStmt *) statement)->relation) ||
				   ((const RenameStmt *) statement)->renameType == OBJECT_SCHEMA;
		case T_AlterObjectSchemaStmt:
			return is_permanent(((const AlterObjectSchemaStmt *) statement)->relation);
		case T_CreateSchemaStmt:
			return ((const CreateSchemaStmt *) statement)->schemaElts != NIL;
		case T_AlterEnumStmt:
			return ((const AlterEnumStmt *) statement)->oldVal != NULL;
		case T_DropStmt:
			return drop_changes_tables((const DropStmt *) statement);
		case T_AlterDomainStmt:
		case T_DropOwnedStmt:
			return true;
		default:
			return false;
	}
}

void
kluster_isolate_utility(const Node *statement)
{
	if (IsolationUsesXactSnapshot() && !XactReadOnly && changes_tables(statement))
		kluster_switch_to_locks();
}
