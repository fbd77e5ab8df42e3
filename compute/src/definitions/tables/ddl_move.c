/*
 * ddl_move.c: ALTER TABLE ... SET (shard = ...).
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "commands/dbcommands.h"
#include "commands/defrem.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/acl.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"
#include "utils/wait_event.h"

#include "base/compat.h"
#include "base/ddl_settings.h"
#include "base/wait_note.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/tables/ddl_move.h"
#include "definitions/tables/ddl_place.h"
#include "definitions/log/ddl_store.h"
#include "table/foreign_key.h"
#include "table/options.h"
#include "table/partition_shard.h"
#include "table/table_shape.h"
#include "topology/closure.h"
#include "topology/topology.h"

#define POLL_MILLISECONDS 250

/*
 * Time for a manager to accept a request; another one may have to become the leader first. Managers ignore older requests
 * (src/features/moves/catalog/move-requests.ts).
 */
#define ACCEPT_MILLISECONDS 60000

/* The shards with the table or its partitions. */
static List *
shards_of(Oid relid)
{
	List *shards = NIL;
	ListCell *cell;

	foreach(cell, find_all_inheritors(relid, NoLock, NULL))
		if (kluster_is_sharded(lfirst_oid(cell)))
			shards = list_append_unique_int(shards, (int) kluster_read_place(lfirst_oid(cell))->shard);
	return shards;
}

static char *
full_name(Oid relid)
{
	return psprintf("%s.%s.%s", get_database_name(MyDatabaseId), get_namespace_name(get_rel_namespace(relid)),
					get_rel_name(relid));
}

/* The table as one word of a shell command. */
static char *
word_for(Oid relid)
{
	StringInfoData word;

	initStringInfo(&word);
	appendStringInfoChar(&word, '\'');
	for (const char *next = full_name(relid); *next != '\0'; next++)
	{
		if (*next == '\'')
			appendStringInfoString(&word, "'\\''");
		else
			appendStringInfoChar(&word, *next);
	}
	appendStringInfoChar(&word, '\'');
	return word.data;
}

/* One command for each shard that the table has to leave. */
static char *
commands_for(Oid relid, const List *shards, const char *to)
{
	StringInfoData commands;
	const ListCell *cell;

	initStringInfo(&commands);
	foreach(cell, shards)
		appendStringInfo(
			&commands,
			"\nkluster expand-cluster --cluster-id %u --src-shard-id %d --dst-shard-id %s --table-list %s%s --watch",
			kluster_topology()->cluster_id, lfirst_int(cell), to, word_for(relid),
			kluster_foreign_keys_of(relid, 0) == NIL ? "" : " --with-linked on");
	return commands.data;
}

/* The shards that the table has to leave. Raises an error if it cannot move to the shard in `parameter`. */
static List *
shards_to_leave(Oid relid, const DefElem *parameter, char **to)
{
	const char *name = get_rel_name(relid);
	List *shards = shards_of(relid);

	*to = parameter->arg == NULL ? NULL : defGetString((DefElem *) parameter);
	if (*to == NULL || strcmp(*to, "all") == 0 || list_member_int(shards, KLUSTER_ALL_SHARDS))
		ereport(
			ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED), errmsg("cannot change the shard of table \"%s\"", name),
			 errdetail(
				 "A table can only move from one shard to another one. SET (shard = all) must be the only "
				 "change of its statement, and mirrors no partitions of a partitioned table."),
			 errhint("Create another table, and let the job repartition_tables fill it.")));
	kluster_check_shard(*to);
	shards = list_delete_int(shards, (int) strtoul(*to, NULL, 10));
	if (shards == NIL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("cannot change the shard of table \"%s\": nothing of it is on another shard than %s",
						name, *to)));
	return shards;
}

static void
refuse(Oid relid, const DefElem *parameter)
{
	char *to;
	List *shards = shards_to_leave(relid, parameter, &to);

	ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("cannot change the shard of table \"%s\" with ALTER TABLE", get_rel_name(relid)),
					errdetail("An administrator of the cluster can move it while it is used."),
					errhint("On a machine of the cluster, run:%s", commands_for(relid, shards, to))));
}

/* Is this a partitioned table, with no partition that would have to move for the parameter? */
static bool
needs_no_move(Oid relid, const DefElem *parameter)
{
	char *to;

	if (get_rel_relkind(relid) != RELKIND_PARTITIONED_TABLE || parameter->arg == NULL)
		return false;
	to = defGetString((DefElem *) parameter);
	kluster_check_shard(to);
	return list_delete_int(shards_of(relid),
						   strcmp(to, "all") == 0 ? KLUSTER_ALL_SHARDS : (int) strtoul(to, NULL, 10)) == NIL;
}

void
kluster_alter_shard(Oid relid, AlterTableCmd *command)
{
	List *parameters = castNode(List, command->def);
	bool resets = command->subtype == AT_ResetRelOptions;
	ListCell *cell;

	foreach(cell, parameters)
	{
		DefElem *parameter = lfirst_node(DefElem, cell);

		if (strcmp(parameter->defname, "shard") != 0)
			continue;
		if (resets ? get_rel_relkind(relid) != RELKIND_PARTITIONED_TABLE
				   : !kluster_replaying() && !needs_no_move(relid, parameter))
			refuse(relid, parameter);
		kluster_set_partition_shard(relid, resets ? NULL : defGetString(parameter));
		parameters = foreach_delete_current(parameters, cell);
	}
	command->def = (Node *) parameters;
}

/* Waits for the end of a requested move, and tells the job that does it. */
static void
await_move(uint64 token, const char *table)
{
	MemoryContext round = AllocSetContextCreate(CurrentMemoryContext, "kluster move", ALLOCSET_SMALL_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(round);
	TimestampTz begun = GetCurrentTimestamp();
	bool told = false;

	for (;;)
	{
		KlusterMoveState now = kluster_store_requested_move(token);

		if (now.failure != NULL)
			ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
							errmsg("cannot move table \"%s\": %s", table, now.failure)));
		if (now.done)
			break;
		if (now.job != NULL && !told)
			ereport(NOTICE, (errmsg("job %s moves table \"%s\"", now.job, table),
							 errdetail("It continues if this statement is cancelled.")));
		told = told || now.job != NULL;
		if (now.job != NULL)
			kluster_note_wait(KLUSTER_FOR_JOB, strtoull(now.job, NULL, 10), table);
		if (!told && TimestampDifferenceExceeds(begun, GetCurrentTimestamp(), ACCEPT_MILLISECONDS))
			ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
							errmsg("cannot move table \"%s\": no manager has answered for %d seconds", table,
								   ACCEPT_MILLISECONDS / 1000),
							errhint("Try again when a manager of the cluster is running.")));
		MemoryContextReset(round);
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, POLL_MILLISECONDS,
						 PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
	kluster_end_wait();
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(round);
}

/* The shard parameter, if the statement changes nothing else; otherwise NULL. */
static const DefElem *
only_shard(const AlterTableStmt *statement)
{
	const AlterTableCmd *command;
	const List *parameters;

	if (list_length(statement->cmds) != 1)
		return NULL;
	command = linitial_node(AlterTableCmd, statement->cmds);
	if (command->subtype != AT_SetRelOptions)
		return NULL;
	parameters = castNode(List, command->def);
	if (list_length(parameters) != 1 || strcmp(linitial_node(DefElem, parameters)->defname, "shard") != 0)
		return NULL;
	return linitial_node(DefElem, parameters);
}

bool
kluster_move_table(const AlterTableStmt *statement, bool outermost)
{
	const DefElem *parameter = only_shard(statement);
	/* Without a lock, because the move needs all locks of the table. */
	Oid relid = parameter == NULL ? InvalidOid : RangeVarGetRelid(statement->relation, NoLock, true);
	ListCell *cell;
	List *shards;
	char *to;

	if (!OidIsValid(relid) || !kluster_allow_moves || !kluster_store_accepts_moves())
		return false;
	if (!object_ownercheck(RelationRelationId, relid, GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_TABLE, get_rel_name(relid));
	if (needs_no_move(relid, parameter))
		return false;
	kluster_require_open("ALTER TABLE");
	shards = shards_to_leave(relid, parameter, &to);
	PreventInTransactionBlock(outermost, "ALTER TABLE ... SET (shard = ...)");
	foreach(cell, shards)
	{
		uint64 token = kluster_store_new_token();

		kluster_store_request_move(token, (uint32) lfirst_int(cell), to, full_name(relid));
		await_move(token, get_rel_name(relid));
	}
	AcceptInvalidationMessages();
	return kluster_shard_for_partitions(relid) == NULL || get_rel_relkind(relid) != RELKIND_PARTITIONED_TABLE;
}
