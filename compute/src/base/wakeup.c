/*
 * wakeup.c: the topics in shared memory (see wakeup.h).
 */
#include "postgres.h"

#include "miscadmin.h"
#include "port/atomics.h"
#include "storage/latch.h"
#include "storage/proc.h"
#include "storage/shmem.h"

#include "base/ddl_settings.h"
#include "base/shared_memory.h"
#include "base/wakeup.h"

/* All in ms. */
#define WAKER_PATIENCE 1500
#define SHORTEST_FALLBACK 4
#define LONGEST_FALLBACK 1000

/* Announcements may concern others, and come all the time. So a session that has often read in vain pauses up to this time. */
#define LONGEST_GAP 50
#define READS_PER_MILLISECOND_OF_GAP 4

#define OWN_REQUESTS (KLUSTER_ON_MESSENGER | KLUSTER_ON_ANNOUNCEMENT)

typedef struct Shared
{
	pg_atomic_uint64 raised_at[KLUSTER_TOPIC_COUNT];
	pg_atomic_uint64 watched_until;
} Shared;

static Shared *shared = NULL;
static volatile int *subscriptions = NULL;

static void
begin(void)
{
	bool found;

	shared = ShmemInitStruct("kluster topics", sizeof(Shared), &found);
	if (found)
		return;
	for (int i = 0; i < KLUSTER_TOPIC_COUNT; i++)
		pg_atomic_init_u64(&shared->raised_at[i], 0);
	pg_atomic_init_u64(&shared->watched_until, 0);
}

void
kluster_wakeup_init(void)
{
	kluster_share(sizeof(Shared), NULL, begin);
	kluster_share_slots("kluster subscriptions", sizeof(int), (void **) &subscriptions);
}

void
kluster_wake(int topics)
{
	uint64 now;

	/* Who has noted a later time must see what the caller has written to shared memory. */
	pg_memory_barrier();
	now = (uint64) kluster_clock();
	for (int i = 0; i < KLUSTER_TOPIC_COUNT; i++)
	{
		uint64 before = pg_atomic_read_u64(&shared->raised_at[i]);

		while ((topics & (1 << i)) != 0 && before < now &&
			   !pg_atomic_compare_exchange_u64(&shared->raised_at[i], &before, now))
			;
	}
	pg_memory_barrier();
	for (int i = 0; i < MaxBackends; i++)
		if ((subscriptions[i] & topics) != 0)
			SetLatch(&ProcGlobal->allProcs[i].procLatch);
}

void
kluster_wake_peers(void)
{
	kluster_wake(KLUSTER_ON_ANNOUNCEMENT);
}

void
kluster_note_watched(int64 time)
{
	pg_atomic_write_u64(&shared->watched_until, (uint64) time);
}

static bool
must_poll(int topics)
{
	return (topics & ~OWN_REQUESTS) != 0 &&
		   kluster_age((int64) pg_atomic_read_u64(&shared->watched_until)) > WAKER_PATIENCE;
}

bool
kluster_is_raised(int topics, int64 since)
{
	for (int i = 0; i < KLUSTER_TOPIC_COUNT; i++)
		if ((topics & (1 << i)) != 0 && (int64) pg_atomic_read_u64(&shared->raised_at[i]) >= since)
			return true;
	return must_poll(topics) && kluster_age(since) >= kluster_ddl_poll_interval;
}

void
kluster_subscribe(int topics)
{
	subscriptions[kluster_own_slot()] = topics;
	pg_memory_barrier();
}

void
kluster_await_topics(int topics, int64 since, long pause, uint32 wait_event)
{
	if (must_poll(topics))
		pause = Min(pause, kluster_ddl_poll_interval);
	kluster_subscribe(topics);
	if (pause > 0 && !kluster_is_raised(topics, since))
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, pause, wait_event);
	kluster_subscribe(0);
	ResetLatch(MyLatch);
}

KlusterPeerWait
kluster_begin_peer_wait(void)
{
	int64 now = kluster_clock();

	return (KlusterPeerWait){.begun_at = now, .read_at = now, .fallback = LONGEST_FALLBACK};
}

static long
pause_until_read(const KlusterPeerWait *wait, bool is_woken)
{
	int64 waited = (wait->read_at - wait->begun_at) / KLUSTER_MILLISECOND;
	long pause = (long) Min(SHORTEST_FALLBACK + waited / 2, wait->fallback);

	if (is_woken)
		pause = Min(wait->reads / READS_PER_MILLISECOND_OF_GAP, LONGEST_GAP);
	return pause - kluster_age(wait->read_at);
}

bool
kluster_await_peers(KlusterPeerWait *wait, long pause, uint32 wait_event)
{
	bool is_woken = kluster_is_raised(KLUSTER_ON_PEERS, wait->read_at);
	long left = pause_until_read(wait, is_woken);

	kluster_await_topics(is_woken ? 0 : KLUSTER_ON_PEERS, wait->read_at, Min(pause, left), wait_event);
	if (pause_until_read(wait, kluster_is_raised(KLUSTER_ON_PEERS, wait->read_at)) > 0)
		return false;
	wait->read_at = kluster_clock();
	wait->reads = Min(wait->reads + 1, LONGEST_GAP * READS_PER_MILLISECOND_OF_GAP);
	return true;
}
