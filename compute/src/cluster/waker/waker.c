/*
 * waker.c: the loop of the waker (see waker.h).
 */
#include "postgres.h"

#include <mysqld_error.h>

#include "miscadmin.h"
#include "pgstat.h"
#include "storage/latch.h"
#include "tcop/tcopprot.h"
#include "utils/memutils.h"

#include "base/caught.h"
#include "base/ddl_settings.h"
#include "base/wakeup.h"
#include "base/worker.h"
#include "cluster/lease/exchange.h"
#include "cluster/waker/summary.h"
#include "cluster/waker/waker.h"
#include "remote/connections/connect.h"
#include "remote/connections/failure.h"
#include "remote/connections/wait.h"
#include "remote/connections/wire.h"
#include "topology/stored_topology.h"
#include "topology/topology.h"

#define SLEEP_CONNECTION 2
#define SLEEP_SECONDS 60

/* All in ms. */
#define SUMMARY_PAUSE 1000
#define QUIET_PAUSE 4000 /* the same after ... */
#define QUIET_TIME 10000 /* ... this time without news */
#define RETRY_PAUSE 500
#define PATIENCE 5000

/* Each announcement costs every other node a few statements. So after a burst of them they keep this distance. */
#define ANNOUNCEMENT_GAP (5 * KLUSTER_MILLISECOND)
#define BURST 50

extern PGDLLEXPORT void kluster_waker_main(Datum argument);

/* All zero after a failure. */
static struct
{
	int64 slept_at;
	bool is_asleep; /* the server has begun the last sleep */
	int64 read_at;
	long pause; /* from then until the next summary */
	int64 news_at;
	int64 announced_at;
	int64 may_announce_at;
} state;

static KlusterConnection *sleeper = NULL;

static char *
lock_of(uint32 comp_id)
{
	return kluster_sleep_lock(psprintf("%u", comp_id));
}

/* It fails if nobody has the lock. That waker is about to read the summary anyway. */
static void
interrupt_sleep(uint32 comp_id)
{
	(void) kluster_try_execute(kluster_exchange_connection(),
							   psprintf("KILL QUERY IS_USED_LOCK(%s)", lock_of(comp_id)),
							   kluster_cleanup_end());
}

/* In ms. */
static long
pause_until_announcement(void)
{
	if (!kluster_is_raised(KLUSTER_ON_ANNOUNCEMENT, state.announced_at))
		return SUMMARY_PAUSE;
	return (long) ((state.may_announce_at - kluster_clock()) / KLUSTER_MILLISECOND);
}

static void
announce(void)
{
	const ListCell *cell;

	if (pause_until_announcement() > 0)
		return;
	state.announced_at = kluster_clock();
	/* The processes of this node may wait for the topics of their own change. */
	state.pause = Min(state.pause, SUMMARY_PAUSE);
	state.may_announce_at =
		Max(state.may_announce_at, state.announced_at - BURST * ANNOUNCEMENT_GAP) + ANNOUNCEMENT_GAP;
	foreach(cell, kluster_summary_peers())
		interrupt_sleep(lfirst_oid(cell));
}

/* Reads the answer if there is one. */
static bool
has_sleep_ended(void)
{
	KlusterOutcome outcome = {0, NULL};

	if (sleeper->mysql == NULL || kluster_has_moved(sleeper) ||
		kluster_age(state.slept_at) > 2 * SLEEP_SECONDS * 1000 + PATIENCE)
		kluster_drop(sleeper);
	else if (kluster_poll_step(sleeper, KLUSTER_STEP_QUERY, &outcome))
	{
		unsigned int code = mysql_errno(sleeper->mysql);

		sleeper->in_reply = false;
		if (code != 0 && code != ER_QUERY_INTERRUPTED)
			kluster_raise(sleeper, NULL);
	}
	return !sleeper->in_reply;
}

static void
begin_sleep(void)
{
	static char text[1024];
	uint64 former = sleeper->number;
	char *lock;

	kluster_make_ready(sleeper);
	if (sleeper->number != former)
	{
		kluster_execute(sleeper, psprintf("SET SESSION long_query_time = %d", 3 * SLEEP_SECONDS), NULL);
		/* The server may not know yet that an earlier connection of this node is lost. */
		interrupt_sleep(kluster_topology()->comp_id);
	}
	lock = lock_of(kluster_topology()->comp_id);
	snprintf(text, sizeof(text), "DO GET_LOCK(%s, %d) AND SLEEP(%d), RELEASE_LOCK(%s)", lock, SLEEP_SECONDS,
			 SLEEP_SECONDS, lock);
	kluster_send_aside(sleeper, text, kluster_cleanup_end());
	if (sleeper->mysql == NULL)
		kluster_lost(sleeper);
	state.slept_at = kluster_clock();
	state.is_asleep = false;
}

static long
pause_after(const KlusterSummary *summary)
{
	long polling = Min(kluster_ddl_poll_interval, SUMMARY_PAUSE);

	if (!state.is_asleep)
		return Min(1 + kluster_age(state.slept_at), polling);
	if (summary->has_mute_peer)
		return polling;
	return kluster_age(Max(state.news_at, state.announced_at)) < QUIET_TIME ? SUMMARY_PAUSE : QUIET_PAUSE;
}

static void
read_summary(void)
{
	bool is_first = state.read_at == 0;
	KlusterSummary summary;

	if (!state.is_asleep)
	{
		state.is_asleep = kluster_first_number(kluster_exchange(
							  psprintf("SELECT IS_USED_LOCK(%s)", lock_of(kluster_topology()->comp_id)))) ==
						  mysql_thread_id(sleeper->mysql);
		kluster_wake(KLUSTER_ON_PEERS);
	}
	state.read_at = kluster_clock();
	summary = kluster_read_summary();
	if (summary.has_mute_peer)
		summary.topics |= KLUSTER_ON_PEERS;
	/* A new member has missed the announcements so far, and the locks of a deleted one are free. */
	if ((summary.topics & KLUSTER_ON_MEMBERS) != 0)
		summary.topics |= KLUSTER_ON_ANNOUNCEMENT | KLUSTER_ON_PEERS;
	if (is_first || summary.topics != 0)
		state.news_at = state.read_at;
	state.pause = pause_after(&summary);
	kluster_note_watched(state.read_at + state.pause * KLUSTER_MILLISECOND);
	kluster_wake(is_first ? KLUSTER_ALL_TOPICS : summary.topics);
}

/* Returns false if there is nothing to watch yet. */
static bool
run_round(void)
{
	const KlusterTopology *topology = kluster_topology_if_set();
	long left;

	if (topology == NULL || topology->metadata_host == NULL)
		return false;
	kluster_cached_connection(KLUSTER_METADATA, KLUSTER_EXCHANGE_CONNECTION)->patience = PATIENCE;
	if (!kluster_has_summary())
		return false;
	announce();
	if (has_sleep_ended())
	{
		begin_sleep();
		state.pause = 0;
	}
	if (kluster_age(state.read_at) >= state.pause)
		read_summary();
	left = Min(state.pause - kluster_age(state.read_at), pause_until_announcement());
	if (left > 0 && sleeper->waits != 0)
		kluster_await_socket(sleeper, left);
	return true;
}

static bool
run_safely(MemoryContext context)
{
	uint32 held = InterruptHoldoffCount;
	volatile bool works = false;

	PG_TRY();
	{
		works = run_round();
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		kluster_log_once("this compute node polls the metadata server instead of being woken",
						 CopyErrorData()->message);
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
	return works;
}

void
kluster_waker_main(Datum argument)
{
	MemoryContext context = AllocSetContextCreate(TopMemoryContext, "kluster waker", ALLOCSET_DEFAULT_SIZES);

	kluster_prepare_rounds(die);
	kluster_publish_stored_topology();
	sleeper = kluster_cached_connection(KLUSTER_METADATA, SLEEP_CONNECTION);
	sleeper->patience = PATIENCE;
	for (;;)
	{
		uint64 version = kluster_topology_version();

		kluster_begin_round(context);
		kluster_free_old_topologies();
		kluster_subscribe(KLUSTER_ON_ANNOUNCEMENT);
		if (run_safely(context))
			continue;
		kluster_note_watched(0);
		kluster_drop(sleeper);
		memset(&state, 0, sizeof(state));
		kluster_subscribe(0);
		kluster_await_topology(version, RETRY_PAUSE);
	}
}

void
kluster_waker_init(void)
{
	kluster_register_worker("kluster_waker_main", "waker");
}
