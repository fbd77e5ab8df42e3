/*
 * ddl_event.c: fires event triggers in the order in which PostgreSQL does.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "commands/event_trigger.h"

#include "definitions/statements/ddl_drop.h"
#include "definitions/statements/ddl_event.h"
#include "definitions/keys/ddl_index.h"

void
kluster_check_event_trigger(const CreateEventTrigStmt *statement)
{
	if (strcmp(statement->eventname, "table_rewrite") == 0)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("event triggers on table_rewrite are not supported"),
						errdetail("MySQL decides whether it copies a table."),
						errhint("Use the event ddl_command_end.")));
}

static bool
has_own_indexes(const RangeVar *name)
{
	Oid relid = RangeVarGetRelid(name, NoLock, true);

	return OidIsValid(relid) && kluster_has_own_indexes(relid);
}

bool
kluster_fires_own_events(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_CreateStmt:
			return true;
		case T_CreateTableAsStmt:
			return castNode(CreateTableAsStmt, statement)->objtype == OBJECT_TABLE;
		case T_IndexStmt:
			return has_own_indexes(castNode(IndexStmt, statement)->relation);
		case T_AlterTableStmt:
			return (castNode(AlterTableStmt, statement)->objtype == OBJECT_TABLE ||
					castNode(AlterTableStmt, statement)->objtype == OBJECT_FOREIGN_TABLE) &&
				   has_own_indexes(castNode(AlterTableStmt, statement)->relation);
		case T_DropStmt:
			return kluster_names_sharded(castNode(DropStmt, statement));
		default:
			return false;
	}
}

void
kluster_with_events(Node *statement, Oid (*execute)(const void *argument), const void *argument)
{
	/* The execution changes the statement. */
	Node *original = copyObject(statement);
	bool collects = EventTriggerBeginCompleteQuery();

	PG_TRY();
	{
		ObjectAddress defined = {.classId = RelationRelationId};

		EventTriggerDDLCommandStart(original);
		/* Triggers get the user's command, and not the parts that it consists of here. */
		EventTriggerInhibitCommandCollection();
		defined.objectId = execute(argument);
		EventTriggerUndoInhibitCommandCollection();
		if (OidIsValid(defined.objectId))
			EventTriggerCollectSimpleCommand(defined, InvalidObjectAddress, original);
		EventTriggerSQLDrop(original);
		EventTriggerDDLCommandEnd(original);
	}
	PG_FINALLY();
	{
		if (collects)
			EventTriggerEndCompleteQuery();
	}
	PG_END_TRY();
}
