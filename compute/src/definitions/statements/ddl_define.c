/*
 * ddl_define.c: executes each kind of statement that concerns the whole cluster.
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "catalog/pg_namespace.h"
#include "commands/tablecmds.h"
#include "commands/trigger.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "base/elevation.h"
#include "base/relation_facts.h"
#include "constraints/whole_names.h"
#include "definitions/alter/ddl_domain.h"
#include "definitions/alter/ddl_row_type.h"
#include "definitions/databases/database_locale.h"
#include "definitions/distribution/dumped_index.h"
#include "definitions/distribution/part_triggers.h"
#include "definitions/distribution/partitions.h"
#include "definitions/distribution/protection.h"
#include "definitions/distribution/request.h"
#include "definitions/distribution/whole_table.h"
#include "definitions/indexes/index_change.h"
#include "definitions/indexes/index_enum.h"
#include "definitions/indexes/reindex.h"
#include "definitions/indexes/stamp_upgrade.h"
#include "definitions/keys/ddl_index.h"
#include "definitions/keys/ddl_unique.h"
#include "definitions/keys/index_choice.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/log/ddl_work.h"
#include "definitions/rewrite/rewrite.h"
#include "definitions/rewrite/rewrite_online.h"
#include "definitions/sequences/sequence.h"
#include "definitions/statements/ddl_alter.h"
#include "definitions/statements/ddl_claim.h"
#include "definitions/statements/ddl_create.h"
#include "definitions/statements/ddl_database.h"
#include "definitions/statements/ddl_define.h"
#include "definitions/statements/ddl_dependencies.h"
#include "definitions/statements/ddl_distribute.h"
#include "definitions/statements/ddl_drop.h"
#include "definitions/statements/ddl_event.h"
#include "definitions/statements/ddl_execute.h"
#include "definitions/statements/ddl_grantor.h"
#include "definitions/statements/ddl_matview.h"
#include "definitions/statements/remote_rights.h"
#include "definitions/tables/ddl_kept.h"
#include "definitions/tables/ddl_moving.h"
#include "definitions/tables/ddl_policy.h"
#include "definitions/tables/ddl_rows.h"
#include "definitions/tables/ddl_shards.h"
#include "definitions/tables/ddl_track.h"
#include "definitions/views/view_rows.h"
#include "table/part.h"
#include "table/table_shape.h"
#include "types/enum_label.h"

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

static void define_policy(const KlusterCall *call, const RangeVar *table);

/* Tracking locks tables. PostgreSQL refuses the statement of any other user at once. */
static bool
is_own(Oid relid)
{
	return OidIsValid(relid) && object_ownercheck(RelationRelationId, relid, GetUserId());
}

static bool
renames_in_children(const RenameStmt *statement)
{
	return statement->relation->inh &&
		   (statement->renameType == OBJECT_COLUMN || statement->renameType == OBJECT_ATTRIBUTE ||
			statement->renameType == OBJECT_TABCONSTRAINT);
}

static void
rename_object(const KlusterCall *call, RenameStmt *statement)
{
	Oid relid = kluster_named_relation(statement->relation);
	List *tables = OidIsValid(relid) ? list_make1_oid(relid) : NIL;
	ListCell *cell;

	if (statement->renameType == OBJECT_POLICY ||
		(statement->renameType == OBJECT_RULE && kluster_follows_postgres()))
	{
		define_policy(call, statement->relation);
		return;
	}
	if (statement->renameType == OBJECT_DATABASE)
		ereport(
			ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED), errmsg("a database of the cluster cannot be renamed"),
			 errhint(
				 "The MySQL databases of its tables contain its name. Copy it with CREATE DATABASE ... TEMPLATE, and drop it.")));
	if (statement->renameType == OBJECT_SCHEMA)
		track_schema(statement->subname);
	if (statement->renameType == OBJECT_ATTRIBUTE && is_own(relid))
		tables = list_concat(tables, kluster_track_tables_of_type(relid, (const Node *) statement));
	if (is_own(relid))
		kluster_name_whole_table(relid, statement->relation, false);
	if (is_own(relid) && renames_in_children(statement))
		kluster_track_change_of_all(relid, AccessExclusiveLock);
	else if (is_own(relid))
		kluster_track_change(
			get_rel_relkind(relid) == RELKIND_PARTITIONED_INDEX ? kluster_table_of_index(relid) : relid);
	kluster_pass_on(call);
	if (statement->renameType == OBJECT_COLUMN || statement->renameType == OBJECT_ATTRIBUTE)
		foreach(cell, tables)
			kluster_note_renamed_column(lfirst_oid(cell), statement->newname);
	if (statement->renameType == OBJECT_TABCONSTRAINT)
		kluster_rename_key_of_parts(relid, statement->subname, statement->newname);
	/* ALTER INDEX can rename a table too. */
	if (OidIsValid(relid) && (statement->renameType == OBJECT_TABLE || statement->renameType == OBJECT_INDEX))
		kluster_rename_parts(relid, statement->relation->relname);
}

static void
change_schema(const KlusterCall *call, const AlterObjectSchemaStmt *statement)
{
	Oid relid = kluster_named_relation(statement->relation);

	if (is_own(relid))
		kluster_track_change(relid);
	kluster_pass_on(call);
	kluster_gather_parts(relid);
}

/* PostgreSQL checks this only in the statements that it executes itself. */
static void
require_unused(Oid relid, const char *statement)
{
	Relation relation;

	/* An outer definition may have opened the table. */
	if (kluster_defining.depth > 1)
		return;
	relation = relation_open(relid, AccessShareLock);
	CheckTableNotInUse(relation, statement);
	relation_close(relation, AccessShareLock);
}

/* Those who write after the commit know the new key. */
static void
await_writers(Oid relid)
{
	kluster_lock_without_queue(relid, ShareLock);
}

static void
define_sharded_index(Oid relid, Node *statement)
{
	List *known = kluster_is_online() ? kluster_known_of_rows(relid) : NIL;

	if (kluster_is_online())
		kluster_forget_decisions();
	else if (kluster_defining.is_long_build && kluster_defining.depth == 1)
	{
		/* Without a job it is the statement that the user wrote. */
		castNode(IndexStmt, statement)->concurrent = false;
		kluster_claim(statement);
	}
	kluster_name_whole_table(relid, castNode(IndexStmt, statement)->relation, true);
	if (is_own(relid) && !castNode(IndexStmt, statement)->if_not_exists)
		kluster_free_index_name(relid, castNode(IndexStmt, statement)->idxname);
	/* A concurrent global key has two entries in the log, which the text of a long build would not tell the other nodes. */
	if (castNode(IndexStmt, statement)->concurrent && !kluster_defining.is_long_build &&
		kluster_is_distributed(relid))
	{
		kluster_defining.defined = kluster_define_unchecked_index(relid, castNode(IndexStmt, statement));
		if (OidIsValid(kluster_defining.defined) && kluster_put_off_global_key(kluster_defining.defined) &&
			!kluster_replaying())
			kluster_check_when_settled(await_writers, relid);
	}
	else
		kluster_defining.defined = kluster_define_index(relid, castNode(IndexStmt, statement));
	if (kluster_is_online())
		kluster_rewrite_tables(known);
	else if (castNode(IndexStmt, statement)->concurrent && kluster_adds_index_columns())
		kluster_lock_without_queue(relid, ShareLock);
}

static void
renew_indexes(const KlusterCall *call, Node *statement)
{
	Oid relid = kluster_reindexed_table(statement);

	if (!OidIsValid(relid))
	{
		kluster_pass_on(call);
		return;
	}
	require_unused(relid, "REINDEX");
	if (kluster_asks_for_stamps(castNode(ReindexStmt, statement)))
		kluster_upgrade_stamps(relid, statement, call->context == PROCESS_UTILITY_TOPLEVEL);
	else if (!kluster_validate_global_key(kluster_named_relation(castNode(ReindexStmt, statement)->relation)))
		kluster_alter_online(relid, statement, call->context == PROCESS_UTILITY_TOPLEVEL,
							 kluster_renew_indexes);
}

static void
define_index(const KlusterCall *call, IndexStmt *statement)
{
	Oid relid = kluster_named_relation(statement->relation);

	if (!OidIsValid(relid) || !kluster_has_own_indexes(relid))
	{
		kluster_pass_on(call);
		return;
	}
	/* This also commits at once, which a pipeline does not expect of a plain CREATE INDEX. */
	if (statement->concurrent && !kluster_replaying() && !kluster_defining.is_long_build)
		PreventInTransactionBlock(call->context == PROCESS_UTILITY_TOPLEVEL, "CREATE INDEX CONCURRENTLY");
	require_unused(relid, "CREATE INDEX");
	if (is_own(relid))
		kluster_check_index_schema(relid);
	if (!is_own(relid) || !kluster_has_dumped_index(relid, statement))
		kluster_alter_online(relid, (Node *) statement, call->context == PROCESS_UTILITY_TOPLEVEL,
							 define_sharded_index);
	kluster_complete_call(call, CMDTAG_CREATE_INDEX, 0);
}

/* Storage parameters; false if it is another change, or not an index of a sharded table. */
static bool
set_index_parameters(Oid index, const AlterTableStmt *statement)
{
	ListCell *cell;

	if (!OidIsValid(index) || get_rel_relkind(index) != RELKIND_PARTITIONED_INDEX ||
		!(statement->objtype == OBJECT_INDEX ||
		  (statement->objtype == OBJECT_TABLE && kluster_follows_postgres())) ||
		!(kluster_is_sharded(kluster_table_of_index(index)) ||
		  kluster_covers_parts(kluster_table_of_index(index))))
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

/* For an ordinary index PostgreSQL only warns, on which scripts that give all relations to another role rely. */
static bool
ignores_new_owner(Oid index, const AlterTableStmt *statement)
{
	const AlterTableCmd *command = list_length(statement->cmds) == 1 ? linitial(statement->cmds) : NULL;

	if (command == NULL || command->subtype != AT_ChangeOwner ||
		get_rel_relkind(index) != RELKIND_PARTITIONED_INDEX ||
		(statement->objtype != OBJECT_INDEX && statement->objtype != OBJECT_TABLE) || !is_own(index) ||
		!(kluster_is_sharded(kluster_table_of_index(index)) ||
		  kluster_covers_parts(kluster_table_of_index(index))) ||
		!kluster_follows_postgres())
		return false;
	if (get_rolespec_oid(command->newowner, false) != kluster_owner_of(index))
		ereport(WARNING, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
						  errmsg("cannot change owner of index \"%s\"", get_rel_name(index)),
						  errhint("Change the owner of its table.")));
	return true;
}

/* PostgreSQL does not get the word CONCURRENTLY (ddl_alter.c), so it does not check this. */
static void
check_concurrent_detach(const KlusterCall *call, Oid relid, AlterTableStmt *statement)
{
	AlterTableCmd *command = linitial_node(AlterTableCmd, statement->cmds);
	PartitionCmd *partition =
		command->subtype == AT_DetachPartition ? castNode(PartitionCmd, command->def) : NULL;

	if (partition == NULL || !partition->concurrent || !kluster_has_own_indexes(relid) || kluster_replaying())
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
	kluster_defining.created_at = 0;
	kluster_begin_dependencies((Node *) statement);
	if (kluster_is_rehearsal())
		return;
	kluster_claim((Node *) statement);
	kluster_check_remote_rights((Node *) statement);
	if (kluster_named_relation(statement->relation) != relid)
		ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
						errmsg("table \"%s\" was renamed or dropped while this statement waited for it",
							   statement->relation->relname),
						errhint("Repeat the statement.")));
}

static void
alter_sharded_table(Oid relid, Node *statement)
{
	if (kluster_defining.claims_late && kluster_defining.depth == 1)
		claim_late(relid, castNode(AlterTableStmt, statement));
	if (kluster_asks_for_distribution(castNode(AlterTableStmt, statement)))
		kluster_distribute_table(relid, castNode(AlterTableStmt, statement));
	else
		kluster_alter_table(relid, castNode(AlterTableStmt, statement), kluster_defining.current->source,
							kluster_execute_part);
}

/* The rows that violate the new definition of a distributed table are found in its parts. */
static void
alter_with_rows(const KlusterCall *call, Oid relid, AlterTableStmt *statement)
{
	bool names_part = OidIsValid(kluster_table_of_part(relid));

	PG_TRY();
	{
		kluster_alter_online(relid, (Node *) statement, call->context == PROCESS_UTILITY_TOPLEVEL,
							 alter_sharded_table);
	}
	PG_CATCH();
	{
		if (names_part)
			PG_RE_THROW();
		kluster_raise_for_table();
	}
	PG_END_TRY();
}

static bool
attaches_exclusion(Oid index, const AlterTableCmd *command)
{
	return command->subtype == AT_AttachPartition &&
		   kluster_attach_exclusion(index,
									kluster_named_relation(castNode(PartitionCmd, command->def)->name));
}

static void
alter_table(const KlusterCall *call, AlterTableStmt *statement)
{
	Oid relid = kluster_named_relation(statement->relation);
	List *typed = NIL;
	ListCell *cell;

	if (set_index_parameters(relid, statement) || ignores_new_owner(relid, statement))
		return;
	if (is_own(relid) && list_length(statement->cmds) == 1 &&
		kluster_take_dumped_command(relid, linitial(statement->cmds)))
		return;
	if (OidIsValid(relid) && statement->cmds != NIL)
		check_concurrent_detach(call, relid, statement);
	if (statement->objtype == OBJECT_INDEX && is_own(relid))
		kluster_make_way_for_index(relid, linitial(statement->cmds));

	if (statement->objtype == OBJECT_INDEX && is_own(relid) &&
		attaches_exclusion(relid, linitial(statement->cmds)))
		return;
	if (statement->objtype == OBJECT_TYPE && is_own(relid))
		foreach(cell, kluster_track_tables_of_type(relid, (const Node *) statement))
			if (kluster_has_own_indexes(lfirst_oid(cell)))
				typed = lappend_oid(typed, lfirst_oid(cell));
	if (OidIsValid(relid))
		kluster_check_row_type(relid, statement->cmds);
	if (typed != NIL)
		kluster_alter_typed_tables(typed, call, statement->cmds);
	else if (OidIsValid(relid) &&
			 (statement->objtype == OBJECT_TABLE || statement->objtype == OBJECT_FOREIGN_TABLE) &&
			 kluster_has_own_indexes(relid))
	{
		require_unused(relid, "ALTER TABLE");
		alter_with_rows(call, relid, statement);
		kluster_defining.defined = relid;
	}
	else
		kluster_pass_on(call);
}

/* A rehearsal fires no event triggers. */
static void
drop_sharded_index(Oid relid, Node *statement)
{
	List *known = kluster_is_online() ? kluster_known_of_rows(relid) : NIL;

	castNode(DropStmt, statement)->concurrent = false;
	if (kluster_is_rehearsal())
		RemoveRelations(castNode(DropStmt, statement));
	else
		kluster_execute_instead(statement);
	if (kluster_is_online())
		kluster_rewrite_tables(known);
}

static void
drop_objects(const KlusterCall *call, DropStmt *statement)
{
	Oid table = kluster_table_of_concurrent_drop(statement);

	kluster_prepare_drop(statement);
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
	kluster_pass_on(call);
}

static void
alter_domain(const KlusterCall *call, AlterDomainStmt *statement)
{
	KlusterDomain before = kluster_domain(statement);

	kluster_pass_on(call);
	kluster_check_domain(&before);
}

void
kluster_alter_enum(const KlusterCall *call, AlterEnumStmt *statement)
{
	List *numbers = kluster_enum_numbers(statement);

	kluster_pass_on(call);
	kluster_enum_altered(statement);
	kluster_outdate_if_renumbered(numbers);
}

/*
 * PostgreSQL refuses some definitions for foreign tables that work for sharded ones. So the table looks like an ordinary
 * one meanwhile. The lock prevents that PostgreSQL reads its kind from the catalogs again.
 */
static void
pass_on_as_ordinary(const KlusterCall *call, Oid relid, LOCKMODE lock)
{
	Relation relation = table_open(relid, lock);
	char kind = relation->rd_rel->relkind;

	relation->rd_rel->relkind = RELKIND_RELATION;
	PG_TRY();
	{
		kluster_pass_on(call);
	}
	PG_FINALLY();
	{
		relation->rd_rel->relkind = kind;
	}
	PG_END_TRY();
	table_close(relation, NoLock);
}

/* CREATE, ALTER or RENAME of a policy, and RENAME of a rule. */
static void
define_policy(const KlusterCall *call, const RangeVar *table)
{
	Oid relid = kluster_named_relation(table);
	HeapTuple row;

	if (!OidIsValid(relid) || !kluster_is_sharded(relid))
	{
		kluster_pass_on(call);
		return;
	}
	if (!object_ownercheck(RelationRelationId, relid, GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_TABLE, get_rel_name(relid));
	row = kluster_begin_policy(relid);
	PG_TRY();
	{
		kluster_pass_on(call);
	}
	PG_FINALLY();
	{
		kluster_end_policy(row);
	}
	PG_END_TRY();
}

static void
create_trigger(const KlusterCall *call, const CreateTrigStmt *statement)
{
	Oid relid = kluster_named_relation(statement->relation);

	bool is_copied = kluster_needs_own_copies(statement) && kluster_acts_as_ordinary(relid);

	/* PostgreSQL would refuse each partition that is added later. Earlier versions accepted the trigger. */
	if (!is_copied && statement->isconstraint && get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE &&
		!kluster_replaying())
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("partitioned table \"%s\" cannot have a constraint trigger", get_rel_name(relid)),
				 errhint("Create the trigger on each partition.")));
	if (!is_copied && !kluster_is_sharded(relid))
	{
		kluster_pass_on(call);
		if (statement->replace && !statement->row)
			kluster_drop_trigger_of_parts(relid, statement->trigname);
		return;
	}
	if (pg_class_aclcheck(relid, GetUserId(), ACL_TRIGGER) != ACLCHECK_OK)
		aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_TABLE, get_rel_name(relid));
	pass_on_as_ordinary(call, relid, ShareRowExclusiveLock);
	if (!is_copied)
		return;
	CommandCounterIncrement();
	kluster_drop_trigger_of_parts(relid, statement->trigname);
	kluster_copy_trigger(relid, get_trigger_oid(relid, statement->trigname, false));
}

static void
create_rule(const KlusterCall *call, const RuleStmt *statement)
{
	Oid relid = kluster_named_relation(statement->relation);

	if (!OidIsValid(relid) ||
		!(kluster_is_sharded(relid) || (statement->event == CMD_SELECT && kluster_is_distributed(relid))))
	{
		kluster_pass_on(call);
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

/*
 * Ends the sessions on this compute node, also those of other roles: the database was dropped in the cluster already, so they
 * cannot keep it.
 */
static void
follow_dropped_database(const KlusterCall *call, DropdbStmt *statement)
{
	KlusterElevation elevation = kluster_elevate();

	statement->missing_ok = true;
	statement->options = list_make1(makeDefElem("force", NULL, -1));
	kluster_pass_on(call);
	kluster_end_elevation(&elevation);
}

static void
drop_database(const KlusterCall *call, DropdbStmt *statement)
{
	if (kluster_was_permitted(call))
	{
		follow_dropped_database(call, statement);
		return;
	}
	kluster_refuse_if_moving_from(statement->dbname);
	kluster_pass_on(call);
	kluster_drop_database_at_shards(statement->dbname);
}

/* InvalidOid if IF NOT EXISTS has found the table `before`. */
static Oid
new_relation(const RangeVar *name, Oid before)
{
	Oid relid = kluster_named_relation(name);

	return relid == before ? InvalidOid : relid;
}

static void
create_table(const KlusterCall *call, CreateStmt *statement)
{
	Oid before = kluster_named_relation(statement->relation);
	uint32 shard =
		kluster_create_table(statement, call->source, kluster_defining.created_at, kluster_execute_part);

	kluster_defining.defined = new_relation(statement->relation, before);
	if (kluster_defining.created_at == 0)
		kluster_defining.created_at = shard;
	kluster_complete_call(call, CMDTAG_CREATE_TABLE, 0);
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
	relid = kluster_named_relation(makeRangeVarFromNameList(castNode(List, object)));
	if (OidIsValid(relid) && kluster_is_sharded(relid))
		*type = OBJECT_FOREIGN_TABLE;
}

/* The form that pg_dump writes. The MySQL table of a managed table is created; any other must exist. */
static void
create_foreign_table(const KlusterCall *call, CreateForeignTableStmt *statement)
{
	const RangeVar *name = statement->base.relation;
	Oid schema = RangeVarGetCreationNamespace(name);
	bool is_new = !OidIsValid(get_relname_relid(name->relname, schema));

	kluster_pass_on(call);
	CommandCounterIncrement();
	if (is_new)
		kluster_track_creation(get_relname_relid(name->relname, schema));
}

static void
create_table_as(const KlusterCall *call, CreateTableAsStmt *statement, KlusterLogEntry *entry)
{
	bool executes = castNode(Query, statement->query)->commandType == CMD_UTILITY;
	Oid before = kluster_named_relation(statement->into->rel);
	char *definition = NULL;
	uint64 rows = 0;

	if (statement->objtype != OBJECT_TABLE)
	{
		kluster_pass_on(call);
		return;
	}
	if (executes)
		statement->query = (Node *) kluster_executed_query(
			castNode(ExecuteStmt, castNode(Query, statement->query)->utilityStmt));
	kluster_defining.created_at =
		kluster_create_table_as(statement, call->source, kluster_execute_part, &definition, &rows);
	entry->source = definition;
	kluster_defining.defined = new_relation(statement->into->rel, before);
	if (definition != NULL && (executes || !statement->into->skipData))
		kluster_complete_call(call, CMDTAG_SELECT, rows);
}

static void
reassign_owned(const KlusterCall *call)
{
	ListCell *cell;

	kluster_pass_on(call);
	CommandCounterIncrement();
	foreach(cell, kluster_foreign_tables())
		if (kluster_has_exclusive_lock(lfirst_oid(cell)))
			kluster_keep_owner_of_indexes(lfirst_oid(cell));
}

void
kluster_define(const KlusterCall *call, KlusterLogEntry *entry)
{
	Node *statement = call->planned->utilityStmt;

	KLUSTER_ASSERT(kluster_defining.depth > 0 && kluster_defining.current == call);
	if (kluster_was_permitted(call) && kluster_apply_to_materialized_view(statement, kluster_execute_instead))
		return;
	kluster_note_events(entry);
	if (entry->source != NULL && kluster_fills_view(statement))
	{
		kluster_fill_materialized_view(statement, kluster_execute_instead, entry);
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
			kluster_alter_enum(call, castNode(AlterEnumStmt, statement));
			break;
		case T_CreateTrigStmt:
			create_trigger(call, castNode(CreateTrigStmt, statement));
			break;
		case T_CreateEventTrigStmt:
			/* Earlier versions accepted all of them. */
			if (!kluster_replaying())
				kluster_check_event_trigger(castNode(CreateEventTrigStmt, statement));
			kluster_pass_on(call);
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
			change_schema(call, castNode(AlterObjectSchemaStmt, statement));
			break;
		case T_ReassignOwnedStmt:
			reassign_owned(call);
			break;
		case T_DropOwnedStmt:
			kluster_pass_on_with_grantors(call);
			break;
		case T_GrantStmt:
			kluster_pass_on_with_grantors(call);
			kluster_pass_on_privileges(castNode(GrantStmt, statement));
			break;
		case T_CommentStmt:
		case T_SecLabelStmt:
			name_kind(statement);
			kluster_pass_on(call);
			break;
		case T_AlterSeqStmt:
			kluster_adapt_sequence_change(castNode(AlterSeqStmt, statement));
			kluster_pass_on(call);
			kluster_sequence_altered(castNode(AlterSeqStmt, statement));
			break;
		case T_CreatedbStmt:
			kluster_create_database(call, castNode(CreatedbStmt, statement), entry);
			break;
		case T_AlterDatabaseStmt:
			kluster_alter_database(call);
			break;
		case T_DefineStmt:
			kluster_pass_on(call);
			if (entry->source != NULL && castNode(DefineStmt, statement)->kind == OBJECT_COLLATION)
				kluster_demand_collation(castNode(DefineStmt, statement));
			break;
		case T_AlterDatabaseSetStmt:
			if (!kluster_was_permitted(call) ||
				!kluster_set_text_search(castNode(AlterDatabaseSetStmt, statement)))
				kluster_pass_on(call);
			break;
		case T_DropdbStmt:
			drop_database(call, castNode(DropdbStmt, statement));
			break;
		default:
			kluster_pass_on(call);
			break;
	}
}
