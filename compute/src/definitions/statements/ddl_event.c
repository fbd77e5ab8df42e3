/*
 * ddl_event.c: fires event triggers in the order in which PostgreSQL does.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "commands/event_trigger.h"
#include "utils/evtcache.h"

#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_session.h"
#include "definitions/statements/ddl_drop.h"
#include "definitions/statements/ddl_event.h"
#include "definitions/keys/ddl_index.h"

#define NOTE "events"

static bool is_own_ddl = false;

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

static bool
has_triggers(void)
{
	return EventCacheLookup(EVT_DDLCommandStart) != NIL || EventCacheLookup(EVT_DDLCommandEnd) != NIL ||
		   EventCacheLookup(EVT_SQLDrop) != NIL;
}

/* The tags of some statements do not tell whether their object belongs to a database. */
static bool
can_fire(Node *statement)
{
	if (IsA(statement, GrantStmt))
		return EventTriggerSupportsObjectType(castNode(GrantStmt, statement)->objtype);
	if (IsA(statement, CommentStmt))
		return EventTriggerSupportsObjectType(castNode(CommentStmt, statement)->objtype);
	if (IsA(statement, SecLabelStmt))
		return EventTriggerSupportsObjectType(castNode(SecLabelStmt, statement)->objtype);
	return command_tag_event_trigger_ok(CreateCommandTag(statement));
}

bool
kluster_has_events(Node *statement)
{
	return can_fire(statement) && has_triggers();
}

void
kluster_note_events(KlusterLogEntry *entry)
{
	if (entry->settings != NULL && has_triggers())
		entry->settings = kluster_with_note(entry->settings, NOTE, "fired");
}

bool
kluster_are_events_off(void)
{
	return is_own_ddl || kluster_replays_restart() || kluster_loads_snapshot() ||
		   (kluster_replaying() && kluster_entry_note(NOTE) != NULL);
}

void
kluster_without_events(void (*define)(void))
{
	is_own_ddl = true;
	PG_TRY();
	{
		define();
	}
	PG_FINALLY();
	{
		is_own_ddl = false;
	}
	PG_END_TRY();
}

ProcessUtilityContext
kluster_silent_context(Node *statement, ProcessUtilityContext context)
{
	return can_fire(statement) ? PROCESS_UTILITY_SUBCOMMAND : context;
}

void
kluster_with_events(Node *statement, Oid (*execute)(const void *argument), const void *argument)
{
	/* The execution changes the statement. */
	Node *original = copyObject(statement);
	bool is_own = kluster_fires_own_events(statement);
	bool collects = EventTriggerBeginCompleteQuery();

	PG_TRY();
	{
		ObjectAddress defined = {.classId = RelationRelationId};

		EventTriggerDDLCommandStart(original);
		/* Triggers get the user's command, and not the parts that it consists of here. */
		if (is_own)
			EventTriggerInhibitCommandCollection();
		defined.objectId = execute(argument);
		EventTriggerUndoInhibitCommandCollection();
		if (is_own && OidIsValid(defined.objectId))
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
