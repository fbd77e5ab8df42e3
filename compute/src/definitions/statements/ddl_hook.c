/*
 * ddl_hook.c: intercepts utility statements and applies schema changes to the whole cluster. Tables become
 * sharded tables, and the other compute nodes apply the same statements.
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "catalog/pg_namespace.h"
#include "commands/defrem.h"
#include "commands/extension.h"
#include "foreign/foreign.h"
#include "commands/tablecmds.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/plannodes.h"
#include "storage/lmgr.h"
#include "tcop/cmdtag.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "base/elevation.h"
#include "cluster/locks/table_locks.h"
#include "definitions/indexes/index_change.h"
#include "definitions/indexes/index_enum.h"
#include "definitions/indexes/reindex.h"
#include "definitions/log/ddl_temporary.h"
#include "definitions/log/ddl_text.h"
#include "definitions/statements/ddl_matview.h"
#include "definitions/statements/ddl_alter.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/statements/ddl_claim.h"
#include "definitions/statements/ddl_create.h"
#include "definitions/statements/ddl_dependencies.h"
#include "definitions/statements/ddl_database.h"
#include "definitions/statements/ddl_domain.h"
#include "definitions/statements/ddl_drop.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/log/ddl_entry.h"
#include "definitions/statements/ddl_event.h"
#include "definitions/statements/ddl_execute.h"
#include "definitions/keys/ddl_foreign_key.h"
#include "definitions/statements/ddl_hook.h"
#include "definitions/keys/ddl_index.h"
#include "definitions/tables/ddl_kept.h"
#include "definitions/statements/ddl_lock.h"
#include "definitions/tables/ddl_move.h"
#include "definitions/tables/ddl_moving.h"
#include "definitions/tables/ddl_policy.h"
#include "definitions/statements/ddl_publication.h"
#include "definitions/log/ddl_replay.h"
#include "definitions/rewrite/rewrite.h"
#include "definitions/rewrite/rewrite_online.h"
#include "definitions/tables/ddl_rows.h"
#include "definitions/statements/ddl_row_type.h"
#include "base/ddl_settings.h"
#include "definitions/tables/ddl_shards.h"
#include "definitions/statements/ddl_storage.h"
#include "definitions/tables/ddl_track.h"
#include "definitions/log/ddl_work.h"
#include "definitions/views/view_rows.h"
#include "types/enum_label.h"
#include "definitions/statements/remote_rights.h"
#include "definitions/roles/role_rights.h"
#include "definitions/roles/role_statement.h"
#include "definitions/sequences/sequence.h"
#include "definitions/sequences/sequence_copy.h"
#include "definitions/sequences/sequence_store.h"
#include "definitions/roles/server_access.h"
#include "table/table_shape.h"
#include "constraints/deferred_key.h"

/* The arguments of the hook. */
typedef struct Call
{
	PlannedStmt *planned;
	const char *source;
	bool read_only;
	ProcessUtilityContext context;
	ParamListInfo parameters;
	QueryEnvironment *environment;
	DestReceiver *destination;
	QueryCompletion *completion;
	ProcessUtility_hook_type next;
	bool has_own_events; /* PostgreSQL must not fire its event triggers again */
} Call;

/* Nesting depth of statements. Only the outermost one is logged. */
static int depth = 0;

/* The shard on which the outermost statement has created a table; 0: none yet. */
static uint32 created_at = 0;

/* The table or index that the outermost statement has defined without PostgreSQL; InvalidOid: none. */
static Oid defined = InvalidOid;

/* Can the outermost statement compute values for the rows of a sharded table? */
static bool computes_rows = false;

/* May the outermost statement be executed online (rewrite_online.h), so that it has no locks at first? */
static bool claims_late = false;

/* The statement whose parts execute_part() executes. */
static const Call *current = NULL;

/*
 * Was the statement permitted on the compute node that logged it? Statements in functions were not checked
 * there, because functions run again here.
 */
static bool
was_permitted(const Call *call)
{
	return kluster_replaying() && call->context == PROCESS_UTILITY_TOPLEVEL;
}

static void
pass_on(const Call *call)
{
	KlusterRoleStatement role;
	PlannedStmt *planned = kluster_begin_role_statement(&role, call->planned, was_permitted(call));
	ProcessUtilityContext context = call->has_own_events || kluster_are_events_off()
										? kluster_silent_context(planned->utilityStmt, call->context)
										: call->context;

	if (depth > 0 && !call->read_only)
		kluster_index_at_once(planned->utilityStmt, call->context == PROCESS_UTILITY_TOPLEVEL);
	call->next(planned, call->source, call->read_only, context, call->parameters, call->environment,
			   call->destination, call->completion);
	kluster_end_role_statement(&role);
}

/* Lets PostgreSQL execute a part of a statement, without this hook. */
static void
execute_part(Node *statement)
{
	PlannedStmt *planned = makeNode(PlannedStmt);

	planned->commandType = CMD_UTILITY;
	planned->canSetTag = false;
	planned->utilityStmt = statement;
	planned->stmt_location = current->planned->stmt_location;
	planned->stmt_len = current->planned->stmt_len;
	standard_ProcessUtility(planned, current->source, false, PROCESS_UTILITY_SUBCOMMAND, current->parameters,
							current->environment, None_Receiver, NULL);
}

/* Does this database belong to the cluster, and this compute node too? */
static bool
is_in_cluster(void)
{
	if (kluster_local_ddl || creating_extension || !IsUnderPostmaster || IsBinaryUpgrade ||
		!IsTransactionState())
		return false;
	return OidIsValid(get_foreign_server_oid(KLUSTER_SERVER, true)) && kluster_can_follow();
}

/* Must the statement be applied to the whole cluster? */
static bool
concerns_cluster(Node *statement)
{
	return GetCommandLogLevel(statement) == LOGSTMT_DDL && is_in_cluster() && kluster_is_logged(statement);
}

static Oid
named_relation(const RangeVar *name)
{
	return name == NULL ? InvalidOid : RangeVarGetRelid(name, NoLock, true);
}

static void
complete(const Call *call, CommandTag tag, uint64 rows)
{
	if (call->completion != NULL)
		SetQueryCompletion(call->completion, tag, rows);
}

static void
track_schema(const char *schema)
{
	Oid namespace = get_namespace_oid(schema, true);
	ListCell *cell;

	if (!OidIsValid(namespace) || !object_ownercheck(NamespaceRelationId, namespace, GetUserId()))
		return;
	foreach(cell, kluster_sharded_tables_of(namespace))
	{
		/* PostgreSQL needs no such lock, but the table gets another name on its shard. */
		LockRelationOid(lfirst_oid(cell), AccessExclusiveLock);
		kluster_track_change(lfirst_oid(cell));
	}
}

static void define_policy(const Call *call, const RangeVar *table);

static void
rename_object(const Call *call, RenameStmt *statement)
{
	Oid relid = named_relation(statement->relation);

	if (statement->renameType == OBJECT_POLICY)
	{
		define_policy(call, statement->relation);
		return;
	}
	if (statement->renameType == OBJECT_DATABASE)
		ereport(
			ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED), errmsg("a database of the cluster cannot be renamed"),
			 errhint(
				 "The MySQL databases of its tables contain its name. Create another database, and copy the tables.")));
	if (statement->renameType == OBJECT_SCHEMA)
		track_schema(statement->subname);
	if (statement->renameType == OBJECT_ATTRIBUTE)
		kluster_track_tables_of_type(relid);
	if (OidIsValid(relid))
		kluster_track_change_of_all(
			get_rel_relkind(relid) == RELKIND_PARTITIONED_INDEX ? kluster_table_of_index(relid) : relid);
	pass_on(call);
}

/* PostgreSQL checks this only in the statements that it executes itself. */
static void
require_unused(Oid relid, const char *statement)
{
	Relation relation;

	/* An outer definition may have opened the table. */
	if (depth > 1)
		return;
	relation = relation_open(relid, AccessShareLock);
	CheckTableNotInUse(relation, statement);
	relation_close(relation, AccessShareLock);
}

static void
define_sharded_index(Oid relid, Node *statement)
{
	List *known = kluster_is_online() ? kluster_known_of_rows(relid) : NIL;

	if (kluster_is_online())
		kluster_forget_decisions();
	defined = kluster_define_index(relid, castNode(IndexStmt, statement));
	if (kluster_is_online())
		kluster_rewrite_tables(known);
	else if (castNode(IndexStmt, statement)->concurrent && kluster_adds_index_columns())
		kluster_lock_without_queue(relid, ShareLock);
}

static void
renew_indexes(const Call *call, Node *statement)
{
	Oid relid = kluster_reindexed_table(statement);

	if (!OidIsValid(relid))
	{
		pass_on(call);
		return;
	}
	require_unused(relid, "REINDEX");
	kluster_alter_online(relid, statement, call->context == PROCESS_UTILITY_TOPLEVEL, kluster_renew_indexes);
}

static void
define_index(const Call *call, IndexStmt *statement)
{
	Oid relid = named_relation(statement->relation);

	if (!OidIsValid(relid) || !kluster_has_own_indexes(relid))
	{
		pass_on(call);
		return;
	}
	if (statement->concurrent && !kluster_replaying())
		PreventInTransactionBlock(call->context == PROCESS_UTILITY_TOPLEVEL, "CREATE INDEX CONCURRENTLY");
	require_unused(relid, "CREATE INDEX");
	kluster_alter_online(relid, (Node *) statement, call->context == PROCESS_UTILITY_TOPLEVEL,
						 define_sharded_index);
	complete(call, CMDTAG_CREATE_INDEX, 0);
}

/* Storage parameters; false if it is another change, or not an index of a sharded table. */
static bool
set_index_parameters(Oid index, const AlterTableStmt *statement)
{
	ListCell *cell;

	if (!OidIsValid(index) || statement->objtype != OBJECT_INDEX ||
		get_rel_relkind(index) != RELKIND_PARTITIONED_INDEX ||
		!kluster_is_sharded(kluster_table_of_index(index)))
		return false;
	foreach(cell, statement->cmds)
		if (lfirst_node(AlterTableCmd, cell)->subtype != AT_SetRelOptions &&
			lfirst_node(AlterTableCmd, cell)->subtype != AT_ResetRelOptions)
			return false;
	if (!object_ownercheck(RelationRelationId, index, GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_INDEX, get_rel_name(index));
	foreach(cell, statement->cmds)
	{
		const AlterTableCmd *command = lfirst_node(AlterTableCmd, cell);

		kluster_keep_index_parameters(index, castNode(List, command->def),
									  command->subtype == AT_ResetRelOptions);
		CommandCounterIncrement();
	}
	return true;
}

/* Tables are locked for a moment only, so this is done without the two transactions that PostgreSQL needs. */
static void
detach_at_once(const Call *call, Oid relid, AlterTableStmt *statement)
{
	AlterTableCmd *command = linitial_node(AlterTableCmd, statement->cmds);
	PartitionCmd *partition =
		command->subtype == AT_DetachPartition ? castNode(PartitionCmd, command->def) : NULL;

	if (partition == NULL || !partition->concurrent || !kluster_has_own_indexes(relid))
		return;
	partition->concurrent = false;
	if (kluster_replaying())
		return;
	PreventInTransactionBlock(call->context == PROCESS_UTILITY_TOPLEVEL,
							  "ALTER TABLE ... DETACH CONCURRENTLY");
	if (OidIsValid(get_default_partition_oid(relid)))
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("cannot detach partitions concurrently when a default partition exists")));
}

/* Forgets what a rehearsal has recorded. The last execution takes the locks, unless it has them already. */
static void
claim_late(Oid relid, AlterTableStmt *statement)
{
	kluster_forget_decisions();
	kluster_begin_dependencies((Node *) statement);
	if (kluster_is_rehearsal())
		return;
	kluster_claim((Node *) statement);
	kluster_check_remote_rights((Node *) statement);
	if (named_relation(statement->relation) != relid)
		ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
						errmsg("table \"%s\" was renamed or dropped while this statement waited for it",
							   statement->relation->relname),
						errhint("Repeat the statement.")));
}

static void
alter_sharded_table(Oid relid, Node *statement)
{
	if (claims_late && depth == 1)
		claim_late(relid, castNode(AlterTableStmt, statement));
	kluster_alter_table(relid, castNode(AlterTableStmt, statement), current->source, execute_part);
}

static void
alter_table(const Call *call, AlterTableStmt *statement)
{
	Oid relid = named_relation(statement->relation);

	if (set_index_parameters(relid, statement))
		return;
	if (OidIsValid(relid) && statement->cmds != NIL)
		detach_at_once(call, relid, statement);

	if (OidIsValid(relid))
		kluster_check_row_type(relid, statement->cmds);
	if (statement->objtype == OBJECT_TYPE)
		kluster_track_tables_of_type(relid);
	if (OidIsValid(relid) &&
		(statement->objtype == OBJECT_TABLE || statement->objtype == OBJECT_FOREIGN_TABLE) &&
		kluster_has_own_indexes(relid))
	{
		require_unused(relid, "ALTER TABLE");
		kluster_alter_online(relid, (Node *) statement, call->context == PROCESS_UTILITY_TOPLEVEL,
							 alter_sharded_table);
		defined = relid;
	}
	else
		pass_on(call);
}

static void execute_instead(Node *statement);

/* A rehearsal fires no event triggers. */
static void
drop_sharded_index(Oid relid, Node *statement)
{
	List *known = kluster_is_online() ? kluster_known_of_rows(relid) : NIL;

	castNode(DropStmt, statement)->concurrent = false;
	if (kluster_is_rehearsal())
		RemoveRelations(castNode(DropStmt, statement));
	else
		execute_instead(statement);
	if (kluster_is_online())
		kluster_rewrite_tables(known);
}

static void
drop_objects(const Call *call, DropStmt *statement)
{
	Oid table = kluster_table_of_concurrent_drop(statement);

	if (kluster_names_sharded(statement))
	{
		kluster_drop_tables(statement);
		return;
	}
	if (OidIsValid(table) && !kluster_replaying())
	{
		PreventInTransactionBlock(call->context == PROCESS_UTILITY_TOPLEVEL, "DROP INDEX CONCURRENTLY");
		kluster_alter_online(table, (Node *) statement, true, drop_sharded_index);
		return;
	}
	/* An entry is applied in one transaction. */
	statement->concurrent = statement->concurrent && !kluster_replaying();
	pass_on(call);
}

static void
alter_domain(const Call *call, AlterDomainStmt *statement)
{
	KlusterDomain before = kluster_domain(statement->typeName);

	pass_on(call);
	kluster_check_domain(&before);
}

static void
alter_enum(const Call *call, AlterEnumStmt *statement)
{
	List *numbers = kluster_enum_numbers(statement);

	pass_on(call);
	kluster_enum_altered(statement);
	kluster_outdate_if_renumbered(numbers);
}

/*
 * PostgreSQL refuses some definitions for foreign tables that work for sharded ones. So the table looks like an ordinary
 * one meanwhile. The lock prevents that PostgreSQL reads its kind from the catalogs again.
 */
static void
pass_on_as_ordinary(const Call *call, Oid relid, LOCKMODE lock)
{
	Relation relation = table_open(relid, lock);

	relation->rd_rel->relkind = RELKIND_RELATION;
	PG_TRY();
	{
		pass_on(call);
	}
	PG_FINALLY();
	{
		relation->rd_rel->relkind = RELKIND_FOREIGN_TABLE;
	}
	PG_END_TRY();
	table_close(relation, NoLock);
}

/* CREATE, ALTER or RENAME of a policy. */
static void
define_policy(const Call *call, const RangeVar *table)
{
	Oid relid = named_relation(table);
	HeapTuple row;

	if (!OidIsValid(relid) || !kluster_is_sharded(relid))
	{
		pass_on(call);
		return;
	}
	if (!object_ownercheck(RelationRelationId, relid, GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_TABLE, get_rel_name(relid));
	row = kluster_begin_policy(relid);
	PG_TRY();
	{
		pass_on(call);
	}
	PG_FINALLY();
	{
		kluster_end_policy(row);
	}
	PG_END_TRY();
}

static void
create_trigger(const Call *call, const CreateTrigStmt *statement)
{
	Oid relid = named_relation(statement->relation);

	/* PostgreSQL would refuse each partition that is added later. Earlier versions accepted the trigger. */
	if (OidIsValid(relid) && statement->isconstraint && get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE &&
		!kluster_replaying())
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("partitioned table \"%s\" cannot have a constraint trigger", get_rel_name(relid)),
				 errhint("Create the trigger on each partition.")));
	if (!OidIsValid(relid) || !kluster_is_sharded(relid))
	{
		pass_on(call);
		return;
	}
	if (pg_class_aclcheck(relid, GetUserId(), ACL_TRIGGER) != ACLCHECK_OK)
		aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_TABLE, get_rel_name(relid));
	pass_on_as_ordinary(call, relid, ShareRowExclusiveLock);
}

static void
create_rule(const Call *call, const RuleStmt *statement)
{
	Oid relid = named_relation(statement->relation);

	if (!OidIsValid(relid) || !kluster_is_sharded(relid))
	{
		pass_on(call);
		return;
	}
	if (!object_ownercheck(RelationRelationId, relid, GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_TABLE, get_rel_name(relid));
	if (statement->event == CMD_SELECT)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("sharded table \"%s\" cannot have a rule ON SELECT", get_rel_name(relid)),
						errhint("Create a view.")));
	pass_on_as_ordinary(call, relid, AccessExclusiveLock);
}

static void
create_database(const Call *call, CreatedbStmt *statement, KlusterLogEntry *entry)
{
	KlusterLocale locale = kluster_adapt_database(statement);

	pass_on(call);
	kluster_set_locale(statement->dbname, &locale);
	if (entry->source != NULL)
		entry->source = kluster_search_in_english(statement->dbname, entry->source);
}

/*
 * Ends the sessions on this compute node, also those of other roles: the database was dropped in the cluster already, so they
 * cannot keep it.
 */
static void
follow_dropped_database(const Call *call, DropdbStmt *statement)
{
	KlusterElevation elevation = kluster_elevate();

	statement->missing_ok = true;
	statement->options = list_make1(makeDefElem("force", NULL, -1));
	pass_on(call);
	kluster_end_elevation(&elevation);
}

static void
drop_database(const Call *call, DropdbStmt *statement)
{
	if (was_permitted(call))
	{
		follow_dropped_database(call, statement);
		return;
	}
	kluster_refuse_if_moving_from(statement->dbname);
	pass_on(call);
	kluster_drop_database_at_shards(statement->dbname);
}

/* InvalidOid if IF NOT EXISTS has found the table `before`. */
static Oid
new_relation(const RangeVar *name, Oid before)
{
	Oid relid = named_relation(name);

	return relid == before ? InvalidOid : relid;
}

static void
create_table(const Call *call, CreateStmt *statement)
{
	Oid before = named_relation(statement->relation);
	uint32 shard = kluster_create_table(statement, call->source, created_at, execute_part);

	defined = new_relation(statement->relation, before);
	if (created_at == 0)
		created_at = shard;
	complete(call, CMDTAG_CREATE_TABLE, 0);
}

/*
 * PostgreSQL expects sharded tables to be named as foreign tables, but users create them with CREATE TABLE.
 */
static void
name_kind(Node *statement)
{
	ObjectType *type = IsA(statement, CommentStmt) ? &castNode(CommentStmt, statement)->objtype
												   : &castNode(SecLabelStmt, statement)->objtype;
	Node *object = IsA(statement, CommentStmt) ? castNode(CommentStmt, statement)->object
											   : castNode(SecLabelStmt, statement)->object;
	Oid relid;

	if (*type != OBJECT_TABLE)
		return;
	relid = named_relation(makeRangeVarFromNameList(castNode(List, object)));
	if (OidIsValid(relid) && kluster_is_sharded(relid))
		*type = OBJECT_FOREIGN_TABLE;
}

/* The form that pg_dump writes. The MySQL table of a managed table is created; any other must exist. */
static void
create_foreign_table(const Call *call, CreateForeignTableStmt *statement)
{
	pass_on(call);
	CommandCounterIncrement();
	kluster_track_creation(RangeVarGetRelid(statement->base.relation, NoLock, true));
}

static void
create_table_as(const Call *call, CreateTableAsStmt *statement, KlusterLogEntry *entry)
{
	bool executes = castNode(Query, statement->query)->commandType == CMD_UTILITY;
	Oid before = named_relation(statement->into->rel);
	char *definition = NULL;
	uint64 rows = 0;

	if (statement->objtype != OBJECT_TABLE)
	{
		pass_on(call);
		return;
	}
	if (executes)
		statement->query = (Node *) kluster_executed_query(
			castNode(ExecuteStmt, castNode(Query, statement->query)->utilityStmt));
	created_at = kluster_create_table_as(statement, call->source, execute_part, &definition, &rows);
	entry->source = definition;
	defined = new_relation(statement->into->rel, before);
	if (definition != NULL && (executes || !statement->into->skipData))
		complete(call, CMDTAG_SELECT, rows);
}

/* Executes another statement instead of the current one, with its event triggers. */
static void
execute_instead(Node *statement)
{
	Call call = *current;

	call.planned = copyObject(call.planned);
	call.planned->utilityStmt = statement;
	pass_on(&call);
}

/* Executes a statement that must be applied to the whole cluster. */
static void
define(const Call *call, KlusterLogEntry *entry)
{
	Node *statement = call->planned->utilityStmt;

	if (was_permitted(call) && kluster_apply_to_materialized_view(statement, execute_instead))
		return;
	kluster_note_events(entry);
	if (entry->source != NULL && kluster_fills_view(statement))
	{
		kluster_fill_materialized_view(statement, execute_instead, entry);
		return;
	}
	switch (nodeTag(statement))
	{
		case T_CreateStmt:
			create_table(call, castNode(CreateStmt, statement));
			break;
		case T_CreateTableAsStmt:
			create_table_as(call, castNode(CreateTableAsStmt, statement), entry);
			break;
		case T_CreateForeignTableStmt:
			create_foreign_table(call, (CreateForeignTableStmt *) statement);
			break;
		case T_DropStmt:
			drop_objects(call, castNode(DropStmt, statement));
			break;
		case T_AlterTableStmt:
			alter_table(call, castNode(AlterTableStmt, statement));
			break;
		case T_AlterDomainStmt:
			alter_domain(call, castNode(AlterDomainStmt, statement));
			break;
		case T_AlterEnumStmt:
			alter_enum(call, castNode(AlterEnumStmt, statement));
			break;
		case T_CreateTrigStmt:
			create_trigger(call, castNode(CreateTrigStmt, statement));
			break;
		case T_CreateEventTrigStmt:
			/* Earlier versions accepted all of them. */
			if (!kluster_replaying())
				kluster_check_event_trigger(castNode(CreateEventTrigStmt, statement));
			pass_on(call);
			break;
		case T_CreatePolicyStmt:
			define_policy(call, castNode(CreatePolicyStmt, statement)->table);
			break;
		case T_AlterPolicyStmt:
			define_policy(call, castNode(AlterPolicyStmt, statement)->table);
			break;
		case T_RuleStmt:
			create_rule(call, castNode(RuleStmt, statement));
			break;
		case T_IndexStmt:
			define_index(call, castNode(IndexStmt, statement));
			break;
		case T_ReindexStmt:
			renew_indexes(call, statement);
			break;
		case T_RenameStmt:
			rename_object(call, castNode(RenameStmt, statement));
			break;
		case T_AlterObjectSchemaStmt:
			if (OidIsValid(named_relation(castNode(AlterObjectSchemaStmt, statement)->relation)))
				kluster_track_change_of_all(
					named_relation(castNode(AlterObjectSchemaStmt, statement)->relation));
			pass_on(call);
			break;
		case T_CommentStmt:
		case T_SecLabelStmt:
			name_kind(statement);
			pass_on(call);
			break;
		case T_AlterSeqStmt:
			kluster_adapt_sequence_change(castNode(AlterSeqStmt, statement));
			pass_on(call);
			kluster_sequence_altered(castNode(AlterSeqStmt, statement));
			break;
		case T_CreatedbStmt:
			create_database(call, castNode(CreatedbStmt, statement), entry);
			break;
		case T_AlterDatabaseSetStmt:
			if (!was_permitted(call) || !kluster_set_text_search(castNode(AlterDatabaseSetStmt, statement)))
				pass_on(call);
			break;
		case T_DropdbStmt:
			drop_database(call, castNode(DropdbStmt, statement));
			break;
		default:
			pass_on(call);
			break;
	}
}

static void
check_rights(const Call *call)
{
	if (was_permitted(call))
		return;
	kluster_check_server_access(call->planned->utilityStmt);
	kluster_check_role_rights(call->planned->utilityStmt);
	kluster_check_remote_rights(call->planned->utilityStmt);
}

/* Other compute nodes do not compute the rows of a table, so they would not run the functions that do it. */
static void
check_nesting(const Call *call)
{
	if (depth > 0 && call->context == PROCESS_UTILITY_QUERY && computes_rows)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("a function cannot run DDL while CREATE TABLE AS or ALTER TABLE calls it"),
						errhint("Create the table or the column first, and fill it with INSERT or UPDATE.")));
}

static void
log_entry(KlusterLogEntry *entry, const PlannedStmt *written, const char *source)
{
	char *settled;

	CommandCounterIncrement();
	kluster_check_temporary_dependents();
	settled = kluster_settled_text(written, source);
	if (settled != NULL)
		entry->source = settled;
	entry->shard = created_at;
	entry->settings = kluster_with_decisions(entry->settings);
	kluster_work_log(entry);
}

static bool
may_go_online(const Call *call)
{
	AlterTableStmt *statement = (AlterTableStmt *) call->planned->utilityStmt;
	Oid relid;
	bool may;

	if (!IsA(statement, AlterTableStmt) || !kluster_fires_own_events((Node *) statement))
		return false;
	/* The name may belong to another table after the wait. Two statements that kept this lock would be in a deadlock. */
	relid = RangeVarGetRelid(statement->relation, AccessShareLock, true);
	if (!OidIsValid(relid))
		return false;
	may = kluster_may_go_online(relid, (Node *) statement, call->context == PROCESS_UTILITY_TOPLEVEL);
	UnlockRelationOid(relid, AccessShareLock);
	return may;
}

/* The other compute nodes do not run the query of a materialized view, so the DDL of its functions is logged. */
static bool
is_run_by_view(const Call *call)
{
	return depth == 1 && call->context == PROCESS_UTILITY_QUERY &&
		   kluster_fills_view(current->planned->utilityStmt);
}

/* Executes the statement; the outermost one takes its locks in the cluster before and is logged afterwards. */
static void
define_and_log(const Call *call)
{
	bool outermost = depth == 0;
	bool log = (outermost || is_run_by_view(call)) && !kluster_replaying();
	KlusterLogEntry entry = {0};
	const Call *outer = current;
	const PlannedStmt *volatile written = NULL;

	check_nesting(call);
	if (outermost)
	{
		Node *statement = call->planned->utilityStmt;

		created_at = 0;
		claims_late = log && may_go_online(call);
		computes_rows = log && (IsA(statement, CreateTableAsStmt) || IsA(statement, AlterTableStmt)) &&
						kluster_fires_own_events(statement);
	}
	if (log)
	{
		kluster_check_temporary_sources(call->planned->utilityStmt);
		kluster_forget_decisions();
		written = copyObject(call->planned);
		entry = kluster_read_entry(call->planned, call->source);
		if (claims_late)
			kluster_claim_no_locks(call->planned->utilityStmt);
		else
			kluster_claim(call->planned->utilityStmt);
		/* Permissions may have changed while it has waited. */
		check_rights(call);
	}
	if (outermost)
		kluster_begin_dependencies(call->planned->utilityStmt);
	kluster_track_begin();
	depth++;
	current = call;
	PG_TRY();
	{
		define(call, &entry);
		kluster_sequences_defined();
		if (outermost)
			kluster_lock_dependencies();
		kluster_spread_locks();
		if (outermost)
			kluster_rewrite_outgrown_tables();
	}
	PG_CATCH();
	{
		depth--;
		current = outer;
		kluster_track_end(true);
		if (outermost)
			kluster_forget_dependents();
		PG_RE_THROW();
	}
	PG_END_TRY();
	depth--;
	current = outer;
	kluster_track_end(false);
	if (log && entry.source != NULL)
		log_entry(&entry, written, call->source);
}

static void
pass_on_call(const void *call)
{
	pass_on(call);
}

/* A statement in a function of another statement is not in the log. The function runs on every compute node instead. */
static bool
fires_events(const Call *call)
{
	bool is_own = depth == 0 ? !kluster_replaying() : call->context == PROCESS_UTILITY_QUERY;
	Node *statement = call->planned->utilityStmt;

	return is_own && !kluster_are_events_off() &&
		   (kluster_fires_own_events(statement) || (depth == 0 && kluster_has_events(statement)));
}

static Oid
define_for_events(const void *call)
{
	defined = InvalidOid;
	define_and_log(call);
	return defined;
}

bool
kluster_is_defining(void)
{
	return depth > 0;
}

static void
lock_tables(Call *call)
{
	LockStmt *statement = castNode(LockStmt, call->planned->utilityStmt);
	LockStmt *rest = kluster_lock_tables(statement, call->context == PROCESS_UTILITY_TOPLEVEL);

	if (rest == NULL)
		complete(call, CMDTAG_LOCK_TABLE, 0);
	else
	{
		call->planned = copyObject(call->planned);
		call->planned->utilityStmt = (Node *) rest;
		pass_on(call);
	}
	/* The relations that PostgreSQL has locked itself. */
	if (statement->mode < ShareUpdateExclusiveLock)
		return;
	if (statement->nowait)
		kluster_spread_locks_at_once();
	else
		kluster_spread_locks();
}

static void
copy_with_identities(const Call *call)
{
	Node *statement = copyObject(call->planned->utilityStmt);

	if (kluster_is_storage_statement(statement))
		(void) kluster_adapt_storage_statement(statement);
	complete(call, CMDTAG_COPY, kluster_copy_with_identities(castNode(CopyStmt, statement), call->source));
	CommandCounterIncrement();
}

static void
reindex(const Call *call, Oid relid)
{
	ReindexStmt *statement = castNode(ReindexStmt, call->planned->utilityStmt);

	if (kluster_reindexes_concurrently((Node *) statement) && !kluster_replaying())
		PreventInTransactionBlock(call->context == PROCESS_UTILITY_TOPLEVEL, "REINDEX CONCURRENTLY");
	if (!kluster_replaying())
		PreventCommandIfReadOnly("REINDEX");
	if (kluster_replaying() || kluster_renews_indexes(relid, statement))
		define_and_log(call);
	else
		kluster_repair_indexes(relid);
	complete(call, CMDTAG_REINDEX, 0);
}

/* PostgreSQL may commit in each of the two statements. The memory of the caller outlives this, but no snapshot does. */
static void
vacuum_and_analyze(Call *call)
{
	MemoryContext caller = CurrentMemoryContext;
	VacuumStmt *analysis;
	PlannedStmt *planned;
	bool needs_snapshot;

	planned = call->planned = copyObject(call->planned);
	analysis = kluster_remaining_analysis(castNode(VacuumStmt, planned->utilityStmt));
	if (!kluster_is_storage_statement(planned->utilityStmt) ||
		kluster_adapt_storage_statement(planned->utilityStmt))
		pass_on(call);
	if (analysis == NULL)
		return;
	MemoryContextSwitchTo(caller);
	planned->utilityStmt = (Node *) analysis;
	needs_snapshot = !ActiveSnapshotSet();
	if (needs_snapshot)
		PushActiveSnapshot(GetTransactionSnapshot());
	pass_on(call);
	if (needs_snapshot && ActiveSnapshotSet())
		PopActiveSnapshot();
}

/* Handles statements about rows that PostgreSQL would execute incorrectly for a cluster. */
static bool
handle_rows(Call *call)
{
	Node *statement = call->planned->utilityStmt;

	if (!IsA(statement, CopyStmt) && !IsA(statement, VacuumStmt) && !IsA(statement, TruncateStmt) &&
		!IsA(statement, LockStmt) && !IsA(statement, ReindexStmt) && !IsA(statement, ClusterStmt))
		return false;
	if (!is_in_cluster())
		return false;
	if (IsA(statement, CopyStmt) && kluster_copies_identities(castNode(CopyStmt, statement)))
	{
		copy_with_identities(call);
		return true;
	}
	if (IsA(statement, VacuumStmt))
	{
		vacuum_and_analyze(call);
		return true;
	}
	if (IsA(statement, LockStmt))
	{
		lock_tables(call);
		return true;
	}
	if (IsA(statement, TruncateStmt))
	{
		kluster_check_truncate(castNode(TruncateStmt, statement));
		kluster_claim_truncated(castNode(TruncateStmt, statement));
		pass_on(call);
		if (castNode(TruncateStmt, statement)->restart_seqs)
			kluster_identities_restarted(castNode(TruncateStmt, statement)->relations);
		return true;
	}
	if (OidIsValid(kluster_reindexed_table(statement)))
	{
		reindex(call, kluster_reindexed_table(statement));
		return true;
	}
	if (!kluster_is_storage_statement(statement))
		return false;
	if (IsA(statement, ClusterStmt) && castNode(ClusterStmt, statement)->relation == NULL)
		PreventInTransactionBlock(call->context == PROCESS_UTILITY_TOPLEVEL, "CLUSTER");
	call->planned = copyObject(call->planned);
	if (kluster_adapt_storage_statement(call->planned->utilityStmt))
		pass_on(call);
	else
		complete(call, CreateCommandTag(statement), 0);
	return true;
}

/* EXPLAIN ANALYZE creates the table without this hook, so only this compute node would have it. */
static void
check_explain(const ExplainStmt *statement)
{
	Node *explained = castNode(Query, statement->query)->utilityStmt;
	bool executes = false;
	ListCell *cell;

	foreach(cell, statement->options)
		if (strcmp(lfirst_node(DefElem, cell)->defname, "analyze") == 0)
			executes = defGetBoolean(lfirst(cell));
	if (executes && explained != NULL && IsA(explained, CreateTableAsStmt) && concerns_cluster(explained))
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("EXPLAIN ANALYZE cannot create a permanent table or a materialized view"),
						errhint("Explain the query alone, or create a temporary table.")));
}

void
kluster_process_utility(PlannedStmt *planned, const char *source, bool read_only,
						ProcessUtilityContext context, ParamListInfo parameters,
						QueryEnvironment *environment, DestReceiver *destination, QueryCompletion *completion,
						ProcessUtility_hook_type next)
{
	Call call = {planned, source, read_only, context, parameters, environment, destination, completion, next};

	if (IsA(planned->utilityStmt, AlterTableStmt) && is_in_cluster() && !kluster_replaying() &&
		kluster_move_table(castNode(AlterTableStmt, planned->utilityStmt),
						   context == PROCESS_UTILITY_TOPLEVEL))
	{
		complete(&call, CMDTAG_ALTER_TABLE, 0);
		return;
	}
	check_rights(&call);
	if (IsA(planned->utilityStmt, ExplainStmt))
		check_explain(castNode(ExplainStmt, planned->utilityStmt));
	if (handle_rows(&call))
		return;
	if (!concerns_cluster(planned->utilityStmt))
	{
		if (kluster_is_publication(planned->utilityStmt) && is_in_cluster())
			kluster_define_publication(planned->utilityStmt, pass_on_call, &call);
		else if (IsA(planned->utilityStmt, AlterEnumStmt))
			alter_enum(&call, castNode(AlterEnumStmt, planned->utilityStmt));
		else
			pass_on(&call);
		if (IsA(planned->utilityStmt, ConstraintsSetStmt))
			kluster_set_constraints(castNode(ConstraintsSetStmt, planned->utilityStmt));
		return;
	}
	if (read_only)
	{
		/* Copied, because the same tree may be executed again. */
		call.planned = copyObject(planned);
		call.read_only = false;
	}
	PreventCommandIfReadOnly(GetCommandTagName(CreateCommandTag(planned->utilityStmt)));
	if (depth == 0 && !kluster_replaying() && kluster_fills_view(planned->utilityStmt))
		kluster_without_events(kluster_provide_view_rows);
	call.has_own_events = fires_events(&call);
	if (call.has_own_events)
		kluster_with_events(call.planned->utilityStmt, define_for_events, &call);
	else
		define_and_log(&call);
}
