/*
 * deadlock.c: ends deadlocks over several shards.
 *
 * A shard finds only cycles among its own locks. So a backend that has waited for some time, and has a transaction on several
 * shards, starts a background worker. The worker asks all shards who waits for whom, and lists the victims in shared memory.
 * Each waiting backend looks for its own transaction in this list. The worker ends when nobody has waited for some seconds.
 *
 * Every compute node has its own worker. They need no agreement, because all choose the same victim (wait_graph.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "base/shared_memory.h"
#include "base/worker.h"
#include "remote/deadlock.h"
#include "remote/lock_waits.h"
#include "topology/topology.h"

#define TRANCHE "kluster deadlocks"

/* Further victims are listed after these have ended. */
#define MOST_VICTIMS 64

/* In ms; the shortest pause between two searches. */
#define PAUSE_MILLISECONDS 250

/* The pause is at least this many times as long as the search, so that searches leave the shards time for their work. */
#define PAUSE_FACTOR 4

/* In ms; a search also takes long when a shard does not answer, which must not delay the others much. */
#define LONGEST_PAUSE_MILLISECONDS 2000

/* In ms; the worker ends when nobody has waited for this time. */
#define IDLE_MILLISECONDS 5000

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

extern PGDLLEXPORT void kluster_deadlock_worker_main(Datum argument);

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
		ereport(ERROR,
				(errcode(ERRCODE_T_R_DEADLOCK_DETECTED), errmsg("deadlock detected"),
				 errdetail("Transaction %s waits on %s for a transaction that waits for it on another shard.",
						   connection->xid, connection->label),
				 errhint("Run the transaction again.")));
	if (needs_worker)
		(void) kluster_start_worker(&errand);
}

/* The shards are not read at the same moment, so one reading can show a cycle that never existed. A deadlock is in both. */
static List *
find_victims(void)
{
	char *own = psprintf("%u-", kluster_topology()->comp_id);
	List *first = kluster_deadlock_victims(kluster_read_lock_waits());
	List *victims = NIL;
	ListCell *cell;

	if (first == NIL)
		return NIL;
	foreach(cell, kluster_deadlock_victims(kluster_read_lock_waits()))
		if (strncmp(strVal(lfirst(cell)), own, strlen(own)) == 0 && list_member(first, lfirst(cell)))
			victims = lappend(victims, lfirst(cell));
	return list_truncate(victims, MOST_VICTIMS);
}

/* Returns the pause until the next search, in ms. */
static long
search(void)
{
	TimestampTz begun = GetCurrentTimestamp();
	List *victims = find_victims();
	long pause;
	ListCell *cell;

	LWLockAcquire(shared->lock, LW_EXCLUSIVE);
	shared->searched_at = begun;
	shared->victim_count = list_length(victims);
	foreach(cell, victims)
		strlcpy(shared->victims[foreach_current_index(cell)], strVal(lfirst(cell)), KLUSTER_XID_ROOM);
	LWLockRelease(shared->lock);
	pause = PAUSE_FACTOR * TimestampDifferenceMilliseconds(begun, GetCurrentTimestamp());
	return Min(Max(pause, PAUSE_MILLISECONDS), LONGEST_PAUSE_MILLISECONDS);
}

static bool
has_somebody_waited(int milliseconds)
{
	TimestampTz waited_at;

	LWLockAcquire(shared->lock, LW_SHARED);
	waited_at = shared->waited_at;
	LWLockRelease(shared->lock);
	return !TimestampDifferenceExceeds(waited_at, GetCurrentTimestamp(), milliseconds);
}

/* Returns whether there was a worker before. */
static bool
set_worker(bool has_worker)
{
	bool before;

	LWLockAcquire(shared->lock, LW_EXCLUSIVE);
	before = shared->has_worker;
	shared->has_worker = has_worker;
	shared->requested_at = 0;
	LWLockRelease(shared->lock);
	return before;
}

static void
resign(int code, Datum argument)
{
	LWLockReleaseAll();
	(void) set_worker(false);
}

void
kluster_deadlock_worker_main(Datum argument)
{
	MemoryContext context = AllocSetContextCreate(TopMemoryContext, TRANCHE, ALLOCSET_DEFAULT_SIZES);

	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	if (set_worker(true))
		return;
	before_shmem_exit(resign, (Datum) 0);
	kluster_connect_worker(KLUSTER_HOME_DATABASE);
	/* The other shards must not wait for the failover of one. */
	SetConfigOption("kluster.failover_timeout", "0", PGC_SUSET, PGC_S_OVERRIDE);
	while (has_somebody_waited(IDLE_MILLISECONDS))
	{
		long pause = PAUSE_MILLISECONDS;

		MemoryContextSwitchTo(context);
		if (has_somebody_waited(2 * KLUSTER_LOOK_MILLISECONDS))
			pause = search();
		MemoryContextReset(context);
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, pause, PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
}
