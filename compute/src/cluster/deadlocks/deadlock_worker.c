/*
 * deadlock_worker.c: the background worker that searches for deadlocks that no single server can see (deadlock.c).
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

#include "base/clock.h"
#include "base/worker.h"
#include "cluster/deadlocks/session_waits.h"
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

/* In ms; how old the waits of other compute nodes may be, and how long a suspicion waits for newer ones. */
#define PATIENCE_MILLISECONDS 3000

/* In ms. A spare instance of an application can wait for its advisory lock for months. After this time without a new wait ... */
#define SETTLED_MILLISECONDS 5000

/* ... the pause is longer. */
#define SETTLED_PAUSE_MILLISECONDS 1500

extern PGDLLEXPORT void kluster_deadlock_worker_main(Datum argument);

/* The victims of the first reading, and when it has ended. */
static List *suspects = NIL;
static TimestampTz suspected_at = 0;

static int64 changed_at = 0;

static List *
read_victims(KlusterWaitGraph *graph, TimestampTz since, KlusterSessionWaits *waits)
{
	static uint32 digest = 0;
	bool may_lead_to_shards;

	*waits = kluster_read_session_waits(graph, since);
	if (waits->digest != digest || suspects != NIL ||
		kluster_has_waited_on_shards(2 * KLUSTER_LOOK_MILLISECONDS))
		changed_at = kluster_clock();
	digest = waits->digest;
	may_lead_to_shards = waits->has_waits && waits->has_transactions;
	if (may_lead_to_shards || kluster_has_waited_on_shards(2 * KLUSTER_LOOK_MILLISECONDS))
		kluster_read_lock_waits(graph, may_lead_to_shards);
	return kluster_deadlock_victims(graph);
}

static void
suspect(List *names)
{
	static MemoryContext context = NULL;
	MemoryContext caller;

	if (context == NULL)
		context = AllocSetContextCreate(TopMemoryContext, "kluster suspects", ALLOCSET_SMALL_SIZES);
	MemoryContextReset(context);
	caller = MemoryContextSwitchTo(context);
	suspects = copyObject(names);
	MemoryContextSwitchTo(caller);
	suspected_at = GetCurrentTimestamp();
}

/* The servers are not read at the same moment, so one reading can show a cycle that never existed. A deadlock is in both. */
static List *
find_victims(KlusterWaitGraph *graph)
{
	KlusterSessionWaits waits;
	List *victims;

	if (suspects == NIL)
		suspect(read_victims(kluster_new_wait_graph(),
							 TimestampTzPlusMilliseconds(GetCurrentTimestamp(), -PATIENCE_MILLISECONDS),
							 &waits));
	if (suspects == NIL)
		return NIL;
	victims = list_intersection(read_victims(graph, suspected_at, &waits), suspects);
	kluster_end_local_waits(&waits, victims);
	if (victims != NIL || waits.is_complete ||
		TimestampDifferenceExceeds(suspected_at, GetCurrentTimestamp(), PATIENCE_MILLISECONDS))
		suspect(NIL);
	return victims;
}

/* Returns the pause until the next search, in ms. */
static long
search(void)
{
	TimestampTz begun = GetCurrentTimestamp();
	KlusterWaitGraph *graph = kluster_new_wait_graph();
	List *victims = find_victims(graph);
	long pause;

	kluster_list_victims(victims, kluster_yielding_transactions(graph), begun);
	pause = PAUSE_FACTOR * TimestampDifferenceMilliseconds(begun, GetCurrentTimestamp());
	return Min(Max(pause, PAUSE_MILLISECONDS), LONGEST_PAUSE_MILLISECONDS);
}

static bool
can_skip_search(int64 searched_at)
{
	return kluster_age(changed_at) > SETTLED_MILLISECONDS &&
		   kluster_age(searched_at) < SETTLED_PAUSE_MILLISECONDS &&
		   !kluster_has_waited_on_shards(2 * KLUSTER_LOOK_MILLISECONDS);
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
	int64 searched_at = 0;

	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	if (kluster_set_deadlock_worker(true))
		return;
	before_shmem_exit(resign, (Datum) 0);
	changed_at = kluster_clock();
	kluster_connect_worker(KLUSTER_HOME_DATABASE);
	/* The other shards must not wait for the failover of one. */
	SetConfigOption("kluster.failover_timeout", "0", PGC_SUSET, PGC_S_OVERRIDE);
	while (kluster_has_somebody_waited(IDLE_MILLISECONDS))
	{
		long pause = PAUSE_MILLISECONDS;

		MemoryContextSwitchTo(context);
		if (kluster_has_somebody_waited(2 * KLUSTER_LOOK_MILLISECONDS) && !can_skip_search(searched_at))
		{
			searched_at = kluster_clock();
			pause = search();
		}
		kluster_free_old_topologies();
		MemoryContextReset(context);
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, pause, PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
}
