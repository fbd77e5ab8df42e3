/*
 * repetition.c: repeats work after a failover of a shard.
 */
#include "postgres.h"

#include <mysqld_error.h>

#include "access/xact.h"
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

/* Can the statement succeed later or on another server? In InnoDB, two inserts that wait for the same key can be a deadlock. */
static bool
is_passing(unsigned int code)
{
	return (code == ER_OPTION_PREVENTS_STATEMENT && !kluster_is_closed()) ||
		   (code == ER_LOCK_DEADLOCK && !IsolationUsesXactSnapshot()) || code == ER_XAER_DUPID ||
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
	else if (code != ER_LOCK_DEADLOCK)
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
