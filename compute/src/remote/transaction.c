/*
 * transaction.c: the remote transactions of a PostgreSQL transaction: their begin, their savepoints, and
 * failures. two_phase.c ends them.
 *
 * Every remote transaction is an XA branch, because MySQL cannot convert an ordinary transaction to a branch
 * later. A single branch is committed in one phase, which costs as much as an ordinary COMMIT. The branch
 * begins with the first statement that needs it, and is sent in the same packet.
 *
 * Isolation levels:
 * - READ COMMITTED: the same in MySQL. Reads need no remote transaction until this transaction writes to the
 *   shard.
 * - REPEATABLE READ with READ ONLY: one snapshot per shard, taken by its first statement there.
 * - Other transactions with REPEATABLE READ, and SERIALIZABLE: SERIALIZABLE in MySQL, which locks all rows
 *   that are read until the end. MySQL's REPEATABLE READ would let two transactions overwrite each other's
 *   changes, which PostgreSQL does not allow. Branches keep all locks until the decision, so transactions are
 *   serializable across all shards.
 *
 * With kluster.consistent_reads, snapshot.c begins the remote transactions of readers.
 *
 * Savepoint s<n> is set before the first statement at nesting level n. It is never released, because setting
 * it again replaces it.
 */
#include "postgres.h"

#include <errmsg.h>
#include <mysqld_error.h>

#include "access/xact.h"
#include "storage/proc.h"
#include "utils/timestamp.h"

#include "remote/journal.h"
#include "remote/remote.h"
#include "remote/snapshot.h"
#include "base/settings.h"
#include "topology/topology.h"
#include "remote/transaction.h"

/* In ms; maximum time for one step of a cleanup after an error. */
#define CLEANUP_MILLISECONDS 5000

/* In ms; pause before a refused statement is sent again. A new topology ends the pause. */
#define RETRY_MILLISECONDS 200

static int writing_level = 0;

int
kluster_write_at_level(int level)
{
	int before = writing_level;

	Assert(level >= 0 && level <= GetCurrentTransactionNestLevel());
	writing_level = level;
	return before;
}

int
kluster_writing_level(void)
{
	return writing_level != 0 ? writing_level : GetCurrentTransactionNestLevel();
}

TimestampTz
kluster_cleanup_end(void)
{
	return TimestampTzPlusMilliseconds(GetCurrentTimestamp(), CLEANUP_MILLISECONDS);
}

/* The isolation level to set; NULL for the session's default, READ COMMITTED (connection.c). */
static const char *
remote_isolation(const KlusterConnection *connection)
{
	if (connection->has_snapshot)
		return "REPEATABLE READ";
	if (XactIsoLevel <= XACT_READ_COMMITTED)
		return NULL;
	if (XactIsoLevel == XACT_REPEATABLE_READ && XactReadOnly)
		return "REPEATABLE READ";
	return "SERIALIZABLE";
}

/*
 * Raises an error if the server has rolled back the work of this transaction, or a part that an outer level
 * needs.
 */
static void
check_alive(KlusterConnection *connection)
{
	if (connection->doomed || (connection->begun && connection->mysql == NULL))
		ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
						errmsg("%s has rolled back the changes of this transaction", connection->label),
						errhint("Roll the transaction back, and run it again.")));
	if (connection->failure != NULL)
		ReThrowError(connection->failure);
}

void
kluster_activate(KlusterConnection *connection)
{
	if (connection->active)
		return;
	connection->active = true;
	connection->in_new_tables = true;
	connection->level = kluster_writing_level();
}

static KlusterConnection *
connection_for(uint32 shard, KlusterAccess access)
{
	KlusterConnection *connection;

	kluster_take_transaction_snapshots();
	connection = kluster_reach(KLUSTER_DATA, shard);
	check_alive(connection);
	kluster_journal_access(connection, access);
	if (access != KLUSTER_READ || IsolationUsesXactSnapshot())
		kluster_activate(connection);
	if (access != KLUSTER_READ)
	{
		connection->written = true;
		connection->in_new_tables = false;
	}
	return connection;
}

KlusterConnection *
kluster_connection(uint32 shard, KlusterAccess access)
{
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

	kluster_end_statement_snapshots();
	connection = kluster_reach(KLUSTER_DATA, shard);
	before = !connection->active || connection->in_new_tables;
	connection = connection_for(shard, access);
	connection->in_new_tables = before;
	return connection;
}

/* MySQL counts whole seconds. Without lock_timeout, the setting of the storage node holds. */
static void
append_lock_timeout(KlusterConnection *connection, StringInfo out)
{
	int seconds = LockTimeout / 1000 + (LockTimeout % 1000 != 0);

	if (seconds == connection->lock_seconds)
		return;
	appendStringInfo(out, "SET SESSION innodb_lock_wait_timeout = %s; ",
					 seconds == 0 ? "DEFAULT" : psprintf("%d", seconds));
	connection->lock_seconds = seconds;
}

void
kluster_append_preamble(KlusterConnection *connection, int level, StringInfo out)
{
	char savepoint[32];

	if (!connection->active)
		return;
	append_lock_timeout(connection, out);
	if (!connection->begun)
	{
		const char *isolation = remote_isolation(connection);

		kluster_name_branch(connection);
		if (isolation != NULL)
			appendStringInfo(out, "SET TRANSACTION ISOLATION LEVEL %s; ", isolation);
		appendStringInfo(out, "XA START '%s'; ", connection->xid);
		/* Otherwise a rollback to the savepoint would end the snapshot. */
		if (level > 1 && XactIsoLevel == XACT_REPEATABLE_READ && XactReadOnly)
			appendStringInfoString(out, "SELECT 1 INTO @first_read FROM " KLUSTER_FIRST_READ "; ");
		connection->begun = true;
		connection->depth = 1;
	}
	for (; connection->depth < level; connection->depth++)
	{
		snprintf(savepoint, sizeof(savepoint), "SAVEPOINT s%d", connection->depth + 1);
		appendStringInfo(out, "%s; ", savepoint);
		kluster_journal_savepoint(connection, savepoint);
	}
}

void
kluster_forget_transaction(KlusterConnection *connection)
{
	connection->active = false;
	connection->begun = false;
	connection->written = false;
	connection->has_snapshot = false;
	connection->doomed = false;
	kluster_forget_failure(connection);
	kluster_journal_close(connection);
	connection->prepared = KLUSTER_NOT_PREPARED;
	connection->level = 0;
	connection->depth = 0;
}

/* Did the error end the whole remote transaction, and not only the statement? */
static bool
is_fatal(unsigned int code)
{
	return code == ER_LOCK_DEADLOCK || kluster_is_connection_failure(code);
}

/* Can the statement succeed later or on another server? */
static bool
is_passing(unsigned int code)
{
	return code == ER_OPTION_PREVENTS_STATEMENT || code == ER_XAER_DUPID ||
		   kluster_is_connection_failure(code);
}

static bool
prepare_repetition(KlusterConnection *connection, bool first, TimestampTz *since)
{
	unsigned int code = kluster_error_code(connection);
	TimestampTz now = GetCurrentTimestamp();
	uint64 version = connection->version;

	if (connection->key.purpose != KLUSTER_DATA)
		return false;
	if (kluster_repeat_inserts(connection, since))
		return true;
	if (!first || !is_passing(code))
		return false;
	if (*since == 0)
		*since = now;
	if (TimestampDifferenceExceeds(*since, now, Max(kluster_failover_timeout * 1000, 1)))
		return false;
	if (connection->begun)
		kluster_undo_branch(connection);
	connection->begun = false;
	connection->depth = 0;
	if (kluster_is_connection_failure(code))
		kluster_drop(connection);
	else
		kluster_await_topology(version, RETRY_MILLISECONDS);
	kluster_make_ready(connection);
	return true;
}

bool
kluster_prepare_repetition(KlusterConnection *connection, bool first, TimestampTz *since)
{
	KlusterBlame blame = connection->blame;

	if (!prepare_repetition(connection, first, since))
		return false;
	/* Set again, because the rollback of the branch has reset it. */
	kluster_blame(connection, &blame);
	return true;
}

/* Raises PostgreSQL's error for a violated constraint, if the failure is one. */
static void
raise_violation(KlusterConnection *connection)
{
	KlusterBlame blame = connection->blame;

	kluster_blame(connection, NULL);
	if (blame.raise != NULL)
		blame.raise(blame.relation, blame.row, kluster_error_code(connection),
					pstrdup(mysql_error(connection->mysql)));
}

void
kluster_fail(KlusterConnection *connection, const char *sql)
{
	if (connection->mysql == NULL)
		kluster_lost(connection);
	if (connection->begun && is_fatal(kluster_error_code(connection)))
		connection->doomed = true;
	raise_violation(connection);
	kluster_raise(connection, sql);
}

void
kluster_lost(KlusterConnection *connection)
{
	if (connection->begun)
		connection->doomed = true;
	ereport(ERROR, (errcode(ERRCODE_CONNECTION_FAILURE),
					errmsg("%s: %s", connection->label, kluster_loss(connection)),
					connection->given_up ? errhint("Run the transaction again.") : 0));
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

static void
refuse_prepare(KlusterConnection *connection, void *argument)
{
	if (connection->active)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg(
					 "PREPARE TRANSACTION is not possible for a transaction that has used tables on shards"),
				 errhint("COMMIT is atomic over all shards.")));
}

void
kluster_refuse_prepare(void)
{
	kluster_each_connection(refuse_prepare, NULL);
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
		kluster_journal_close(connection);
		snprintf(sql, sizeof(sql), "ROLLBACK TO SAVEPOINT s%d", level);
		if (connection->mysql == NULL || !kluster_try_execute(connection, sql, kluster_cleanup_end()))
			connection->doomed = true;
		connection->depth = level - 1;
	}
	if (!connection->begun && connection->level >= level)
		kluster_forget_transaction(connection);
	connection->level = Min(connection->level, level - 1);
}

static void
leave(KlusterConnection *connection, void *argument)
{
	int outer = *(int *) argument - 1;

	connection->depth = Min(connection->depth, outer);
	connection->level = Min(connection->level, outer);
	connection->reply_level = Min(connection->reply_level, outer);
	connection->failure_level = Min(connection->failure_level, outer);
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
