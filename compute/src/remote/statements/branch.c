/*
 * branch.c: the remote transaction on one shard: its begin, its savepoints and its rollback. two_phase.c commits it.
 *
 * Every remote transaction is an XA branch, because MySQL cannot convert an ordinary transaction to a branch
 * later. A single branch is committed in one phase, which costs as much as an ordinary COMMIT. The branch
 * begins with the first statement that needs it, and is sent in the same packet.
 *
 * Isolation levels:
 * - READ COMMITTED: the same in MySQL. Reads need no remote transaction until this transaction writes to the
 *   shard.
 * - With a snapshot, of a statement or of the transaction: REPEATABLE READ in MySQL (snapshot.h).
 * - Higher levels without snapshots (isolation.h): SERIALIZABLE in MySQL, which locks all rows that are read until the end.
 *   Branches keep all locks until the decision, so transactions are serializable across all shards.
 *
 * Savepoint s<n> is set before the first statement at nesting level n. It is never released, because setting
 * it again replaces it.
 */
#include "postgres.h"

#include "access/xact.h"
#include "storage/proc.h"

#include "base/assertion.h"
#include "base/quote.h"
#include "base/settings.h"
#include "remote/connections/footprint.h"
#include "remote/connections/deadlock.h"
#include "remote/connections/level.h"
#include "remote/connections/settle.h"
#include "remote/connections/wait.h"
#include "remote/connections/wire.h"
#include "remote/replicas/permission.h"
#include "remote/statements/branch.h"

/* The current transaction of this backend's branches; an empty name if there is none. */
static KlusterGlobalTransaction current = {.name = ""};

static bool is_incomplete = false;

void
kluster_set_incomplete(bool incomplete)
{
	is_incomplete = incomplete;
}

void
kluster_require_complete(void)
{
	if (is_incomplete)
		ereport(
			ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errmsg(
				 "this transaction cannot go on from its savepoint, because DDL was interrupted on a shard"),
			 errhint("Roll the transaction back, and run it again.")));
}

const KlusterGlobalTransaction *
kluster_current_transaction(void)
{
	return &current;
}

static void
assert_ended(KlusterConnection *connection, void *argument)
{
	kluster_assert_state(connection);
	KLUSTER_ASSERT(!connection->active && connection->prepared == KLUSTER_NOT_PREPARED);
}

void
kluster_end_global_transaction(void)
{
	kluster_each_connection(assert_ended, NULL);
	current.name[0] = '\0';
	is_incomplete = false;
	kluster_show_transaction(current.name);
}

static void
name_branch(KlusterConnection *connection)
{
	if (current.name[0] == '\0')
		kluster_name_transaction(&current);
	kluster_show_transaction(current.name);
	strlcpy(connection->xid, connection->key.purpose == KLUSTER_SNAPSHOT ? "s" : "", sizeof(connection->xid));
	strlcat(connection->xid, current.name, sizeof(connection->xid));
}

/* The isolation level to set; NULL for the session's default, READ COMMITTED (connect.c). */
static const char *
remote_isolation(const KlusterConnection *connection)
{
	if (connection->has_snapshot)
		return "REPEATABLE READ";
	return IsolationUsesXactSnapshot() ? "SERIALIZABLE" : NULL;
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

void
kluster_activate_with_snapshot(KlusterConnection *connection)
{
	KLUSTER_ASSERT(!connection->active);
	kluster_activate(connection);
	connection->has_snapshot = true;
	connection->level = 1;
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

/* What a user has set for the session holds for the next text of the user too. */
static void
append_key_checks(KlusterConnection *connection, StringInfo out)
{
	if (connection->wants_shard_keys && !connection->has_shard_keys)
		appendStringInfo(out, "SET SESSION foreign_key_checks = (IFNULL(@kluster_checks, %d) = 1); ",
						 kluster_foreign_key_checks);
	else if (!connection->wants_shard_keys && connection->has_shard_keys)
		appendStringInfoString(
			out, "SET @kluster_checks = @@foreign_key_checks, SESSION foreign_key_checks = 0; ");
	connection->has_shard_keys = connection->wants_shard_keys;
}

static void
append_preamble(KlusterConnection *connection, int level, StringInfo out)
{

	if (!connection->active)
		return;
	append_lock_timeout(connection, out);
	if (!connection->begun)
	{
		const char *isolation = remote_isolation(connection);

		name_branch(connection);
		if (connection->has_snapshot && IsolationUsesXactSnapshot())
			appendStringInfoString(out, "SET @state = " KLUSTER_SHARD_STATE "; ");
		if (isolation != NULL)
			appendStringInfo(out, "SET TRANSACTION ISOLATION LEVEL %s; ", isolation);
		appendStringInfo(out, "XA START '%s'; ", connection->xid);
		/* Before the savepoints, because a rollback to an earlier one would end the snapshot. */
		if (connection->has_snapshot)
			appendStringInfoString(out, "SELECT 1 INTO @first_read FROM " KLUSTER_FIRST_READ "; ");
		connection->begun = true;
		connection->depth = 1;
	}
	for (; connection->depth < level; connection->depth++)
		appendStringInfo(out, "SAVEPOINT s%d; ", connection->depth + 1);
}

char *
kluster_with_preamble(KlusterConnection *connection, const char *sql, int level)
{
	StringInfoData text;

	initStringInfo(&text);
	connection->is_empty = false;
	append_key_checks(connection, &text);
	append_preamble(connection, level, &text);
	appendStringInfoString(&text, sql);
	return text.data;
}

void
kluster_undo_branch(KlusterConnection *connection)
{
	char sql[128];

	KLUSTER_ASSERT(connection->begun && connection->prepared != KLUSTER_MAY_COMMIT);
	kluster_settle(connection, kluster_cleanup_end());
	if (connection->mysql == NULL)
		return;
	snprintf(sql, sizeof(sql), "XA END '%s'; XA ROLLBACK '%s'", connection->xid, connection->xid);
	if (kluster_try_execute(connection, sql, kluster_cleanup_end()))
		return;
	/*
	 * After a deadlock XA END fails, and XA ROLLBACK is needed. After other errors, closing the connection
	 * ends the branch.
	 */
	snprintf(sql, sizeof(sql), "XA ROLLBACK '%s'", connection->xid);
	if (connection->mysql == NULL || !kluster_try_execute(connection, sql, kluster_cleanup_end()))
		kluster_drop(connection);
}

char *
kluster_ending_if_writable(const char *name, const char *verb)
{
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfo(&sql, "START TRANSACTION READ WRITE; COMMIT; XA %s ", verb);
	kluster_append_literal(&sql, name, strlen(name));
	return sql.data;
}

void
kluster_forget_transaction(KlusterConnection *connection)
{
	if (connection->written)
		kluster_note_own_write(connection);
	connection->active = false;
	connection->begun = false;
	connection->written = connection->holds_locks = false;
	connection->has_snapshot = false;
	connection->used = false;
	connection->has_changed = false;
	connection->has_read_locks = false;
	connection->patience = 0;
	connection->doomed = false;
	connection->gives_way = false;
	kluster_forget_failure(connection);
	kluster_forget_footprint(connection);
	connection->prepared = KLUSTER_NOT_PREPARED;
	connection->level = 0;
	connection->depth = 0;
}
