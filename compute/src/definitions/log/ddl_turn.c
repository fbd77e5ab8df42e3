/*
 * ddl_turn.c: how transactions with DDL run at the same time (see ddl_turn.h).
 */
#include "postgres.h"

#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/latch.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/timestamp.h"

#include "base/ddl_settings.h"
#include "base/wakeup.h"
#include "definitions/log/ddl_shared.h"
#include "definitions/log/ddl_store.h"
#include "definitions/log/ddl_turn.h"

/* In ms; between checks whether the applier waits for this session. */
#define LOOK_MILLISECONDS 100

static KlusterLock *
cluster_lock(LOCKMODE mode)
{
	return kluster_name_lock("DDL of the cluster", mode);
}

static KlusterLock *
database_lock(const char *database, LOCKMODE mode)
{
	return kluster_name_lock(psprintf("DDL of database %s", database), mode);
}

KlusterLock *
kluster_cluster_scope(void)
{
	return cluster_lock(AccessExclusiveLock);
}

KlusterLock *
kluster_database_scope(const char *database)
{
	return database_lock(database, AccessExclusiveLock);
}

List *
kluster_scope_locks(KlusterLock *scope)
{
	KlusterLock *cluster = cluster_lock(AccessShareLock);
	KlusterLock *database = database_lock(get_database_name(MyDatabaseId), AccessShareLock);

	/* An exclusive lock comes before the shared one, which it covers. Two sessions with that would be in a deadlock. */
	return scope != NULL && scope->key == cluster->key ? list_make2(scope, database)
													   : list_make3(cluster, scope, database);
}

KlusterLock *
kluster_relation_name_lock(Oid schema, const char *name)
{
	return kluster_object_name_lock(psprintf("%s.%s", get_namespace_name(schema), name), false);
}

KlusterLock *
kluster_object_name_lock(const char *name, bool is_shared)
{
	return kluster_name_lock(psprintf("%s/%s", is_shared ? "" : get_database_name(MyDatabaseId), name),
							 AccessExclusiveLock);
}

static void
fail_behind(uint64 newest)
{
	ereport(
		ERROR,
		(errcode(ERRCODE_LOCK_NOT_AVAILABLE),
		 errmsg("this compute node has not applied the DDL of other compute nodes within %d seconds",
				kluster_ddl_lock_timeout),
		 errdetail("Entry " UINT64_FORMAT " of the log is the newest, " UINT64_FORMAT " the last applied.",
				   newest, kluster_ddl_progress().applied),
		 errhint(
			 "The cause may be a lock of an open transaction, or a statement that fails: see the server's log.")));
}

uint64
kluster_catch_up(void)
{
	uint64 newest = kluster_store_newest();
	TimestampTz since = GetCurrentTimestamp();

	kluster_ddl_note_newest(newest);
	if (kluster_ddl_progress().applied < newest)
		kluster_wake(KLUSTER_ON_LOG);
	while (!kluster_ddl_await(newest, LOOK_MILLISECONDS))
	{
		kluster_require_free_applier();
		if (TimestampDifferenceExceeds(since, GetCurrentTimestamp(), kluster_ddl_lock_timeout * 1000))
			fail_behind(newest);
	}
	AcceptInvalidationMessages();
	return newest;
}

void
kluster_await_others(uint64 id)
{
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), kluster_ddl_follow_timeout);
	KlusterPeerWait wait = kluster_begin_peer_wait();
	char *behind = kluster_store_behind(id);

	while (behind != NULL)
	{
		if (QueryCancelPending || ProcDiePending || GetCurrentTimestamp() >= until)
		{
			ereport(WARNING,
					(errmsg("the DDL is committed, but some compute nodes have not applied it yet: %s",
							behind)));
			return;
		}
		if (kluster_await_peers(&wait, LOOK_MILLISECONDS, PG_WAIT_EXTENSION))
			behind = kluster_store_behind(id);
	}
}
