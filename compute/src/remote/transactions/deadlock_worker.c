/*
 * deadlock_worker.c: the background worker that searches for deadlocks over several shards (deadlock.c).
 */
#include "postgres.h"

#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/lwlock.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "base/worker.h"
#include "remote/connections/deadlock.h"
#include "remote/transactions/lock_waits.h"
#include "topology/topology.h"

/* In ms; the shortest pause between two searches. */
#define PAUSE_MILLISECONDS 250

/* The pause is at least this many times as long as the search, so that searches leave the shards time for their work. */
#define PAUSE_FACTOR 4

/* In ms; a search also takes long when a shard does not answer, which must not delay the others much. */
#define LONGEST_PAUSE_MILLISECONDS 2000

/* In ms; the worker ends when nobody has waited for this time. */
#define IDLE_MILLISECONDS 5000

extern PGDLLEXPORT void kluster_deadlock_worker_main(Datum argument);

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
	return victims;
}

/* Returns the pause until the next search, in ms. */
static long
search(void)
{
	TimestampTz begun = GetCurrentTimestamp();
	List *victims = find_victims();
	long pause;

	kluster_list_victims(victims, begun);
	pause = PAUSE_FACTOR * TimestampDifferenceMilliseconds(begun, GetCurrentTimestamp());
	return Min(Max(pause, PAUSE_MILLISECONDS), LONGEST_PAUSE_MILLISECONDS);
}

static void
resign(int code, Datum argument)
{
	LWLockReleaseAll();
	(void) kluster_set_deadlock_worker(false);
}

void
kluster_deadlock_worker_main(Datum argument)
{
	MemoryContext context =
		AllocSetContextCreate(TopMemoryContext, "kluster deadlocks", ALLOCSET_DEFAULT_SIZES);

	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	if (kluster_set_deadlock_worker(true))
		return;
	before_shmem_exit(resign, (Datum) 0);
	kluster_connect_worker(KLUSTER_HOME_DATABASE);
	/* The other shards must not wait for the failover of one. */
	SetConfigOption("kluster.failover_timeout", "0", PGC_SUSET, PGC_S_OVERRIDE);
	while (kluster_has_somebody_waited(IDLE_MILLISECONDS))
	{
		long pause = PAUSE_MILLISECONDS;

		MemoryContextSwitchTo(context);
		if (kluster_has_somebody_waited(2 * KLUSTER_LOOK_MILLISECONDS))
			pause = search();
		MemoryContextReset(context);
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, pause, PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
}
