/*
 * transaction.c: gives statements their connections, and follows the subtransactions of PostgreSQL on all shards.
 */
#include "postgres.h"

#include "access/xact.h"

#include "base/assertion.h"
#include "remote/connections/connect.h"
#include "remote/connections/failure.h"
#include "remote/connections/footprint.h"
#include "remote/connections/settle.h"
#include "remote/connections/wait.h"
#include "remote/connections/wire.h"
#include "remote/replicas/permission.h"
#include "remote/statements/branch.h"
#include "remote/statements/result.h"
#include "remote/transactions/isolation.h"
#include "remote/transactions/snapshot.h"
#include "remote/transactions/transaction.h"
#include "remote/transactions/two_phase.h"

/*
 * Raises an error if the server has rolled back the work of this transaction, or a part that an outer level
 * needs.
 */
static void
check_alive(KlusterConnection *connection)
{
	kluster_require_complete();
	if (connection->doomed || (connection->begun && connection->mysql == NULL))
		ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
						errmsg("%s has rolled back the changes of this transaction", connection->label),
						errhint("Roll the transaction back, and run it again.")));
	if (connection->failure != NULL)
		ReThrowError(connection->failure);
}

static KlusterConnection *
connection_for(uint32 shard, KlusterAccess access)
{
	KlusterConnection *connection;

	kluster_require_snapshot(shard);
	connection = kluster_reach(KLUSTER_DATA, shard);
	check_alive(connection);
	if (access != KLUSTER_READ || IsolationUsesXactSnapshot())
		kluster_activate(connection);
	if (access != KLUSTER_READ)
	{
		/* The snapshot of a statement would stay until the end of the transaction. */
		if (connection->has_snapshot && !IsolationUsesXactSnapshot())
			ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
							errmsg("a function cannot change or lock rows while its query is read ahead"),
							errhint("Declare the function VOLATILE.")));
		kluster_keep_to_primaries();
		connection->written = connection->holds_locks = true;
		connection->in_new_tables = connection->wants_shard_keys = false;
	}
	return connection;
}

KlusterConnection *
kluster_connection(uint32 shard, KlusterAccess access)
{
	if (!kluster_has_snapshots_aside())
		kluster_end_statement_snapshots();
	return connection_for(shard, access);
}

KlusterConnection *
kluster_connection_in_snapshot(uint32 shard)
{
	return connection_for(shard, KLUSTER_READ);
}

KlusterConnection *
kluster_connection_for_new_table(uint32 shard, KlusterAccess access)
{
	KlusterConnection *connection;
	bool before;

	if (!kluster_has_snapshots_aside())
		kluster_end_statement_snapshots();
	connection = kluster_reach(KLUSTER_DATA, shard);
	before = !connection->active || connection->in_new_tables;
	connection = connection_for(shard, access);
	connection->in_new_tables = before;
	return connection;
}

static void
keep_rows(KlusterConnection *connection, void *argument)
{
	if (connection->key.purpose == KLUSTER_DATA && connection->active)
		kluster_keep_rows(connection);
}

static void
find_others(KlusterConnection *connection, void *argument)
{
	if (connection->key.purpose == KLUSTER_DATA && connection->written && !connection->in_new_tables)
		*(bool *) argument = true;
}

bool
kluster_commit_so_far(void)
{
	bool others = false;

	kluster_end_statement_snapshots();
	kluster_each_connection(find_others, &others);
	kluster_each_connection(keep_rows, NULL);
	kluster_commit_shards(NULL);
	return others;
}

void
kluster_quiet_branch(KlusterConnection *connection)
{
	kluster_end_statement_snapshots();
	check_alive(connection);
	kluster_await(connection);
	kluster_keep_rows(connection);
	kluster_settle(connection, 0);
}

static void
execute_in_branch(KlusterConnection *connection, const char *sql)
{
	if (connection->mysql == NULL)
		kluster_lost(connection);
	if (!kluster_try_execute(connection, sql, 0))
		kluster_fail(connection, sql);
}

void
kluster_roll_branch_back_to(KlusterConnection *connection, int level)
{
	execute_in_branch(connection, psprintf("ROLLBACK TO SAVEPOINT s%d", level));
}

void
kluster_commit_branch(KlusterConnection *connection)
{
	if (connection->begun)
		execute_in_branch(connection, psprintf("XA END '%s'; XA COMMIT '%s' ONE PHASE", connection->xid,
											   connection->xid));
	kluster_forget_transaction(connection);
}

void
kluster_discard_branch(KlusterConnection *connection)
{
	kluster_keep_rows(connection);
	kluster_undo_branch(connection);
	kluster_forget_transaction(connection);
}

static void
find_branch(KlusterConnection *connection, void *found)
{
	*(bool *) found |= connection->active;
}

bool
kluster_has_branches(void)
{
	bool found = false;

	kluster_each_connection(find_branch, &found);
	return found;
}

void
kluster_refuse_prepare(void)
{
	if (kluster_has_branches())
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg(
					 "PREPARE TRANSACTION is not possible for a transaction that has used tables on shards"),
				 errhint("COMMIT is atomic over all shards.")));
}

static void
roll_back_to(KlusterConnection *connection, void *argument)
{
	int level = *(int *) argument;
	char sql[64];

	if (connection->failure_level >= level)
		kluster_forget_failure(connection);
	if (!kluster_outlives(connection, level))
		kluster_settle(connection, kluster_cleanup_end());
	if (connection->begun && connection->depth >= level)
	{
		snprintf(sql, sizeof(sql), "ROLLBACK TO SAVEPOINT s%d", level);
		if (connection->mysql == NULL || !kluster_try_execute(connection, sql, kluster_cleanup_end()))
			connection->doomed = true;
		connection->depth = level - 1;
	}
	kluster_end_footprint_level(connection, level, false);
	if (!connection->begun && connection->level >= level)
		kluster_forget_transaction(connection);
	connection->level = Min(connection->level, level - 1);
	kluster_assert_state(connection);
	KLUSTER_ASSERT(connection->depth < level);
}

static void
leave(KlusterConnection *connection, void *argument)
{
	int outer = *(int *) argument - 1;

	kluster_end_footprint_level(connection, outer + 1, true);
	connection->depth = Min(connection->depth, outer);
	connection->level = Min(connection->level, outer);
	connection->reply_level = Min(connection->reply_level, outer);
	connection->failure_level = Min(connection->failure_level, outer);
	kluster_assert_state(connection);
}

void
kluster_commit_remote_level(int level)
{
	kluster_each_connection(leave, &level);
}

void
kluster_abort_remote_level(int level)
{
	kluster_each_connection(roll_back_to, &level);
}
