/*
 * repetition.c: repeats work after a failover of a shard, and after a deadlock (journal.c).
 */
#include "postgres.h"

#include <mysqld_error.h>

#include "access/xact.h"
#include "common/pg_prng.h"
#include "miscadmin.h"
#include "utils/timestamp.h"

#include "base/settings.h"
#include "remote/connections/connect.h"
#include "remote/connections/deadlock.h"
#include "remote/connections/failure.h"
#include "remote/connections/wire.h"
#include "remote/statements/branch.h"
#include "remote/statements/giving_way.h"
#include "remote/statements/repetition.h"
#include "topology/closure.h"
#include "topology/topology.h"

/* In ms; pause before a refused statement is sent again. A new topology ends the pause. */
#define RETRY_MILLISECONDS 200

/* In ms; after repeated deadlocks for this time, an error is raised. */
#define MOST_MILLISECONDS 30000

/* In µs; maximum pause. It is random, so that the same transactions do not conflict again. */
#define PAUSE_MICROSECONDS 20000L

/* Repeats the inserts in a new branch. */
static bool
insert_again(KlusterConnection *connection, int depth)
{
	char *text;
	bool done;

	if (connection->inserts.data == NULL || connection->inserts.len == 0)
		return true;
	text = kluster_with_preamble(connection, connection->inserts.data, 1);
	done = kluster_try_execute(connection, text, 0);
	pfree(text);
	connection->depth = depth;
	return done;
}

bool
kluster_may_repeat_inserts(KlusterConnection *connection)
{
	return connection->repeatable && connection->begun && kluster_error_code(connection) == ER_LOCK_DEADLOCK;
}

bool
kluster_repeat_inserts(KlusterConnection *connection, TimestampTz *since)
{
	int depth = connection->depth;

	if (!kluster_may_repeat_inserts(connection))
		return false;
	if (*since == 0)
		*since = GetCurrentTimestamp();
	/* Until everything is repeated: after an error, the transaction must not continue without its inserts. */
	connection->doomed = true;
	do
	{
		if (TimestampDifferenceExceeds(*since, GetCurrentTimestamp(), MOST_MILLISECONDS))
			break;
		kluster_undo_branch(connection);
		connection->begun = false;
		connection->depth = 0;
		if (connection->mysql == NULL)
			break;
		pg_usleep((long) (pg_prng_double(&pg_global_prng_state) * PAUSE_MICROSECONDS));
		CHECK_FOR_INTERRUPTS();
		if (insert_again(connection, depth))
		{
			connection->doomed = false;
			connection->repetitions++;
			return true;
		}
	} while (connection->mysql != NULL && kluster_error_code(connection) == ER_LOCK_DEADLOCK);
	ereport(ERROR, (errcode(ERRCODE_T_R_DEADLOCK_DETECTED),
					errmsg("%s: a deadlock with other transactions", connection->label),
					errdetail("The rows that this transaction had inserted could not be inserted again."),
					errhint("Roll the transaction back, and run it again.")));
}

/* Can the statement succeed later or on another server? */
static bool
is_passing(unsigned int code)
{
	return (code == ER_OPTION_PREVENTS_STATEMENT && !kluster_is_closed()) || code == ER_XAER_DUPID ||
		   kluster_is_connection_failure(code);
}

static bool
gives_way(KlusterConnection *connection, bool first)
{
	if (!first || IsolationUsesXactSnapshot() || kluster_has_several_branches())
		return false;
	/* Until the locks are back: after an error, the transaction must not continue without them. */
	connection->doomed = true;
	if (!kluster_give_way())
		return false;
	connection->doomed = false;
	connection->gives_way = false;
	return true;
}

static bool
prepare_repetition(KlusterConnection *connection, bool first, TimestampTz *since)
{
	unsigned int code = kluster_error_code(connection);
	TimestampTz now = GetCurrentTimestamp();
	uint64 version = connection->version;

	/* Whatever a replica has answered, the primary's answer counts. */
	if (connection->replica != 0)
	{
		kluster_leave_replica(connection, NULL);
		kluster_make_ready(connection);
		return true;
	}
	if (!kluster_serves_client(connection) || (connection->gives_way && !gives_way(connection, first)))
		return false;
	if (kluster_repeat_inserts(connection, since))
		return true;
	if (!first || !is_passing(code) || connection->patience > 0)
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
