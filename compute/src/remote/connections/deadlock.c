/*
 * deadlock.c: ends deadlocks over several shards.
 *
 * A shard finds only cycles among its own locks. So a backend that has waited for some time, and has a transaction on several
 * shards, starts a worker (deadlock_worker.c). The worker asks all shards who waits for whom, and lists the victims in shared memory.
 * Each waiting backend looks for its own transaction in this list. The worker ends when nobody has waited for some seconds.
 *
 * Every compute node has its own worker. They need no agreement, because all choose the same victim (wait_graph.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "utils/timestamp.h"

#include "base/shared_memory.h"
#include "base/worker.h"
#include "remote/connections/deadlock.h"
#include "topology/topology.h"

#define TRANCHE "kluster deadlocks"

/* Further victims are listed after these have ended. */
#define MOST_VICTIMS 64

/* In ms; a worker that has not started after this time is requested again. */
#define START_MILLISECONDS 5000

typedef struct Shared
{
	LWLock *lock;
	bool has_worker;
	TimestampTz requested_at; /* of the last request for a worker that has not started yet; 0: none */
	TimestampTz waited_at;	  /* when a backend has last reported that it waits */
	TimestampTz searched_at;  /* the begin of the search that has found the victims */
	int victim_count;
	char victims[MOST_VICTIMS][KLUSTER_XID_ROOM];
} Shared;

static Shared *shared = NULL;

static void
begin(void)
{
	bool found;

	shared = ShmemInitStruct(TRANCHE, sizeof(Shared), &found);
	if (!found)
		*shared = (Shared){.lock = &GetNamedLWLockTranche(TRANCHE)->lock};
}

void
kluster_deadlock_init(void)
{
	kluster_share(sizeof(Shared), TRANCHE, begin);
}

static void
count_branch(KlusterConnection *connection, void *count)
{
	if (connection->key.purpose == KLUSTER_DATA && connection->begun)
		++*(int *) count;
}

static bool
has_several_branches(void)
{
	int count = 0;

	kluster_each_connection(count_branch, &count);
	return count > 1;
}

/* A search from before this statement may have found a wait that is over. The caller has the lock. */
static bool
is_victim(const char *name)
{
	if (shared->searched_at < GetCurrentStatementStartTimestamp())
		return false;
	for (int i = 0; i < shared->victim_count; i++)
		if (strcmp(shared->victims[i], name) == 0)
		{
			shared->victims[i][0] = '\0';
			return true;
		}
	return false;
}

static void
find_read_locks(KlusterConnection *connection, void *found)
{
	if (connection->has_read_locks)
		*(bool *) found = true;
}

void
kluster_blame_read_locks(const KlusterConnection *connection)
{
	bool found = false;

	kluster_each_connection(find_read_locks, &found);
	if (found)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errmsg("could not serialize access due to read/write dependencies among transactions"),
				 errdetail(
					 "On %s, this transaction and another one need rows that the other has read or changed.",
					 connection->label),
				 errhint("The transaction might succeed if retried.")));
}

void
kluster_check_deadlock(KlusterConnection *connection)
{
	KlusterErrand errand = {.function = "kluster_deadlock_worker_main",
							.what = "deadlock detector",
							.database = KLUSTER_HOME_DATABASE};
	TimestampTz now;
	bool must_end;
	bool needs_worker;

	if (connection->key.purpose != KLUSTER_DATA || !connection->begun ||
		connection->prepared != KLUSTER_NOT_PREPARED || !INTERRUPTS_CAN_BE_PROCESSED())
		return;
	now = GetCurrentTimestamp();
	if (!TimestampDifferenceExceeds(GetCurrentStatementStartTimestamp(), now, KLUSTER_LOOK_MILLISECONDS) ||
		!has_several_branches())
		return;
	LWLockAcquire(shared->lock, LW_EXCLUSIVE);
	shared->waited_at = now;
	must_end = is_victim(connection->xid);
	needs_worker =
		!shared->has_worker && TimestampDifferenceExceeds(shared->requested_at, now, START_MILLISECONDS);
	if (needs_worker)
		shared->requested_at = now;
	LWLockRelease(shared->lock);
	if (must_end)
		kluster_blame_read_locks(connection);
	if (must_end)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_DEADLOCK_DETECTED), errmsg("deadlock detected"),
				 errdetail("Transaction %s waits on %s for a transaction that waits for it on another shard.",
						   connection->xid, connection->label),
				 errhint("Run the transaction again.")));
	if (needs_worker)
		(void) kluster_start_worker(&errand);
}

void
kluster_list_victims(List *victims, TimestampTz searched_at)
{
	LWLockAcquire(shared->lock, LW_EXCLUSIVE);
	shared->searched_at = searched_at;
	shared->victim_count = Min(list_length(victims), MOST_VICTIMS);
	for (int i = 0; i < shared->victim_count; i++)
		strlcpy(shared->victims[i], strVal(list_nth(victims, i)), KLUSTER_XID_ROOM);
	LWLockRelease(shared->lock);
}

bool
kluster_has_somebody_waited(int milliseconds)
{
	TimestampTz waited_at;

	LWLockAcquire(shared->lock, LW_SHARED);
	waited_at = shared->waited_at;
	LWLockRelease(shared->lock);
	return !TimestampDifferenceExceeds(waited_at, GetCurrentTimestamp(), milliseconds);
}

bool
kluster_set_deadlock_worker(bool has_worker)
{
	bool before;

	LWLockAcquire(shared->lock, LW_EXCLUSIVE);
	before = shared->has_worker;
	shared->has_worker = has_worker;
	shared->requested_at = 0;
	LWLockRelease(shared->lock);
	return before;
}
