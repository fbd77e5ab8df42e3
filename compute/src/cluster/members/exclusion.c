/*
 * exclusion.c: takes the shards away from another compute node. This is possible because all use the same account.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/timestamp.h"

#include "base/ddl_settings.h"
#include "cluster/members/exclusion.h"
#include "remote/connections/fence.h"
#include "remote/connections/wait.h"
#include "remote/connections/wire.h"
#include "remote/statements/contention.h"
#include "remote/statements/global_transaction.h"
#include "remote/statements/metadata.h"
#include "topology/closure.h"
#include "topology/topology.h"

/* Between checks whether its sessions and transactions have ended. */
#define PAUSE_MICROSECONDS 20000L

/* The manager ends a prepared transaction of a lost compute node within about half a minute. */
#define LEAST_SECONDS 60

typedef struct Exclusion
{
	uint32 comp_id;
	uint64 fence;
	uint32 shard; /* 0: the metadata server */
} Exclusion;

static List *
sessions_of(KlusterConnection *connection, uint32 comp_id)
{
	StringInfoData sql;
	List *sessions = NIL;
	ListCell *cell;

	initStringInfo(&sql);
	foreach(cell, kluster_rows(connection, "SHOW PROCESSLIST"))
		appendStringInfo(&sql, "%sROW(" UINT64_FORMAT ")", sql.len == 0 ? "" : ", ",
						 kluster_number_of(((char **) lfirst(cell))[0]));
	foreach(cell, kluster_rows(connection,
							   psprintf("SELECT id FROM (VALUES %s) AS s (id) WHERE IS_USED_LOCK(%s) = id",
										sql.data, kluster_session_mark(comp_id, "id"))))
		sessions = lappend(sessions, makeString(((char **) lfirst(cell))[0]));
	return sessions;
}

bool
kluster_has_prepared(uint32 shard, uint32 comp_id, uint32 begun_until)
{
	KlusterGlobalTransaction transaction;
	ListCell *cell;

	foreach(cell, kluster_rows(kluster_ddl_connection(shard), "XA RECOVER"))
		if (kluster_parse_transaction(((char **) lfirst(cell))[3], &transaction) &&
			transaction.comp_id == comp_id && transaction.seconds <= begun_until)
			return true;
	return false;
}

static void
pause_or_fail(const Exclusion *exclusion, TimestampTz since)
{
	if (TimestampDifferenceExceeds(since, GetCurrentTimestamp(),
								   Max(kluster_ddl_lock_timeout, LEAST_SECONDS) * 1000))
		ereport(ERROR, (errcode(ERRCODE_LOCK_NOT_AVAILABLE),
						errmsg("compute node %u does not answer, and its transactions have not ended",
							   exclusion->comp_id),
						errhint("The cluster manager ends them. Check that it runs, and try again.")));
	pg_usleep(PAUSE_MICROSECONDS);
	CHECK_FOR_INTERRUPTS();
}

static void
attempt_exclusion(void *argument)
{
	const Exclusion *exclusion = argument;
	bool is_shard = exclusion->shard != 0;
	KlusterConnection *connection =
		is_shard ? kluster_ddl_connection(exclusion->shard) : kluster_metadata_connection();
	TimestampTz since = GetCurrentTimestamp();
	List *sessions;
	ListCell *cell;

	/* First, because a session that starts after the list was read must find the fence. The shards of a closed cluster refuse it;
	 * nobody writes there, and the manager asks for new fences when it opens the cluster. */
	if (is_shard && !kluster_is_closed())
		kluster_execute(connection, kluster_fence_text(exclusion->comp_id, exclusion->fence), NULL);
	sessions = sessions_of(connection, exclusion->comp_id);
	foreach(cell, sessions)
		if (connection->mysql != NULL)
			(void) kluster_try_execute(connection, psprintf("KILL %s", strVal(lfirst(cell))),
									   kluster_cleanup_end());
	while (!equal(list_difference(sessions, sessions_of(connection, exclusion->comp_id)), sessions))
		pause_or_fail(exclusion, since);
	while (is_shard && kluster_has_prepared(exclusion->shard, exclusion->comp_id, PG_UINT32_MAX))
		pause_or_fail(exclusion, since);
}

void
kluster_exclude(uint32 comp_id, uint64 fence)
{
	Exclusion exclusion = {.comp_id = comp_id, .fence = fence};
	const KlusterTopology *topology = kluster_topology();
	List *shards = NIL;
	ListCell *cell;

	for (int i = 0; i < topology->shard_count; i++)
		shards = lappend_oid(shards, topology->shards[i].id);
	/* First, because an open transaction there keeps the manager from deciding about the prepared ones. */
	kluster_insist(attempt_exclusion, &exclusion);
	foreach(cell, shards)
	{
		exclusion.shard = lfirst_oid(cell);
		kluster_insist(attempt_exclusion, &exclusion);
	}
}
