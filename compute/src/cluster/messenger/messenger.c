/*
 * messenger.c: the loop of the messenger (see messenger.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/lwlock.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/timeout.h"

#include "base/caught.h"
#include "base/responder_call.h"
#include "base/wakeup.h"
#include "base/worker.h"
#include "cluster/advisory/advisory_holders.h"
#include "cluster/advisory/advisory_rows.h"
#include "cluster/advisory/crash.h"
#include "cluster/deadlocks/session_waits.h"
#include "cluster/lease/lease.h"
#include "cluster/messenger/expiry.h"
#include "cluster/messenger/messenger.h"
#include "cluster/messenger/renewal.h"
#include "cluster/notify/delivery.h"
#include "cluster/notify/position.h"
#include "remote/connections/deadlock.h"
#include "remote/connections/state.h"
#include "topology/topology.h"

/* In ms; the longest pause, and that after an error. */
#define TICK_MILLISECONDS 250

/* In ms; between two attempts to get the lease, and two checks of a shutdown. */
#define SHORT_MILLISECONDS 40

/* In ms; between two renewals while sessions have advisory locks, which should outlast a failure for most of the lease. */
#define HOLDING_MILLISECONDS 1000

/* In ms; the most otherwise, because only a renewal notices that the metadata server has lost the lease. */
#define RENEWAL_MILLISECONDS 3000

/* In ms; between two runs of a step without a wake-up. */
#define QUIET_MILLISECONDS 15000

/* In ms; the longest time for a step. */
#define STEP_MILLISECONDS 5000

/* In ms; how long a shutdown waits for the end of the sessions with advisory locks. */
#define LEAVING_MILLISECONDS 1000

extern PGDLLEXPORT void kluster_messenger_main(Datum argument);

/* Work that is repeated while this compute node has a lease. */
typedef struct Chore
{
	void (*step)(void);
	int64 begun_at; /* of the last run; 0: it is due */
} Chore;

static MemoryContext context = NULL;

/* In ms, until the next reading of the notifications. */
static long delivery_pause = 0;

/* The step ends with the lease at the latest, because sessions must be ended then. */
static bool
succeeds(void (*step)(void))
{
	uint32 held = InterruptHoldoffCount;
	int64 left = kluster_lease_left();
	volatile bool done = false;

	MemoryContextSwitchTo(context);
	enable_timeout_after(STATEMENT_TIMEOUT, left == 0 ? STEP_MILLISECONDS : Min(left, STEP_MILLISECONDS));
	PG_TRY();
	{
		step();
		disable_timeout(STATEMENT_TIMEOUT, false);
		done = true;
	}
	PG_CATCH();
	{
		ErrorData *failure;

		disable_timeout(STATEMENT_TIMEOUT, false);
		MemoryContextSwitchTo(context);
		failure = CopyErrorData();
		kluster_dismiss_error(held);
		kluster_log_once("advisory locks and notifications wait for the cluster",
						 failure->sqlerrcode == ERRCODE_QUERY_CANCELED ? "a server does not answer"
																	   : failure->message);
		AbortCurrentTransaction();
		LWLockReleaseAll();
	}
	PG_END_TRY();
	QueryCancelPending = false;
	MemoryContextSwitchTo(TopMemoryContext);
	MemoryContextReset(context);
	kluster_watch_lease();
	return done;
}

static void
sweep(void)
{
	kluster_note_sweep_begun();
	kluster_sweep_advisory_locks();
	kluster_note_sweep_done();
}

static void
look_for_waits(void)
{
	KlusterWaitNews news = kluster_wait_news();

	if (news.may_be_deadlocked)
		kluster_ask_for_deadlock_search();
	if (news.is_asked)
		kluster_call_responder(true);
}

static void
deliver(void)
{
	long before = delivery_pause;
	KlusterDelivery outcome;

	/* For the case of an error. */
	delivery_pause = TICK_MILLISECONDS;
	outcome = kluster_deliver_notifications();
	if (outcome == KLUSTER_DELIVERED)
		delivery_pause = 0;
	else if (outcome == KLUSTER_NOTHING_NEW)
		delivery_pause = QUIET_MILLISECONDS;
	else if (kluster_has_listeners())
		delivery_pause = before == QUIET_MILLISECONDS ? 1 : Min(2 * before + 1, TICK_MILLISECONDS);
}

/* The summary does not show the end of a pending transaction. */
static int
delivery_topics(void)
{
	return KLUSTER_ON_NOTIFICATIONS | (delivery_pause == QUIET_MILLISECONDS ? 0 : KLUSTER_ON_PEERS);
}

/* Runs the chore after the pause, or if one of the topics was raised. Returns false if it has failed. */
static bool
do_if_due(Chore *chore, long pause, int topics)
{
	if (kluster_age(chore->begun_at) < pause && !kluster_is_raised(topics, chore->begun_at))
		return true;
	chore->begun_at = kluster_clock();
	return succeeds(chore->step);
}

static void
keep_lease(void)
{
	static Chore renewal = {kluster_renew_lease};
	long pause = kluster_lease_seconds * 1000L / KLUSTER_RENEWALS_PER_LEASE;

	pause = Min(pause, kluster_has_advisory_holders() ? HOLDING_MILLISECONDS : RENEWAL_MILLISECONDS);
	/* Also if the last renewal has failed, or was for another length. */
	if (llabs(kluster_lease_seconds * 1000L - kluster_lease_left()) > pause)
		(void) do_if_due(&renewal, kluster_lease_left() == 0 ? 0 : TICK_MILLISECONDS, 0);
}

/* Any step can take so long that the lease needs its renewal. */
static void
do_with_lease(Chore *chore, long pause, int topics)
{
	(void) do_if_due(chore, Max(pause, TICK_MILLISECONDS), topics);
	keep_lease();
}

/* Returns the pause in ms, and the topics that end it. */
static long
work_with_others(int *topics)
{
	static Chore delivery = {deliver};
	static Chore expiry = {kluster_expire_leases};
	static Chore crash = {kluster_sweep_after_crash};
	static Chore waits = {look_for_waits};
	static Chore removal = {kluster_remove_old_notifications};
	/* For claims that have arrived after their session had given up. */
	static Chore late_claims = {sweep};
	int64 lately = kluster_clock() - QUIET_MILLISECONDS * KLUSTER_MILLISECOND;

	if (kluster_lease_left() == 0)
		delivery.begun_at = removal.begun_at = 0;
	keep_lease();
	if (kluster_lease_left() == 0)
		return SHORT_MILLISECONDS;
	if ((kluster_is_sweep_asked_for() && !succeeds(sweep)) ||
		!do_if_due(&delivery, delivery_pause, KLUSTER_ON_MESSENGER | delivery_topics()))
		return TICK_MILLISECONDS;
	do_with_lease(&expiry, kluster_expiry_pause(), 0);
	do_with_lease(&crash, 500, 0);
	do_with_lease(&waits, TICK_MILLISECONDS, KLUSTER_ON_QUESTIONS);
	do_with_lease(&removal, kluster_is_raised(KLUSTER_ON_NOTIFICATIONS, lately) ? 1000 : QUIET_MILLISECONDS,
				  0);
	do_with_lease(&late_claims, 5000, 0);
	/* Without listeners, the next tick is early enough. */
	*topics |= KLUSTER_ON_QUESTIONS | (kluster_has_listeners() ? delivery_topics() : 0);
	return Min(delivery_pause, TICK_MILLISECONDS);
}

static void
pause_for(int topics, int64 since, long milliseconds)
{
	kluster_await_topics(topics, since, milliseconds, PG_WAIT_EXTENSION);
	QueryCancelPending = false;
	CHECK_FOR_INTERRUPTS();
}

static void
run_round(void)
{
	int64 begun = kluster_clock();
	int topics = KLUSTER_ON_MESSENGER;
	long pause = TICK_MILLISECONDS;

	if (kluster_needs_no_lease())
	{
		kluster_rest_lease();
		(void) succeeds(look_for_waits);
	}
	else
		pause = work_with_others(&topics);
	/* Only joining and excluding need it. */
	if (kluster_lease_left() > 0 || kluster_needs_no_lease())
		kluster_drop(kluster_cached_connection(KLUSTER_METADATA, 0));
	pause_for(topics, begun, pause);
}

/* The other compute nodes need not wait for the lease of one that was stopped. */
static void
leave(void)
{
	int64 until = kluster_lease_clock() + LEAVING_MILLISECONDS;

	while (kluster_lease_left() > 0 && kluster_has_advisory_holders() && kluster_lease_clock() < until)
		pause_for(KLUSTER_ON_MESSENGER, kluster_clock(), SHORT_MILLISECONDS);
	if (kluster_lease_left() > 0 && succeeds(sweep))
		(void) succeeds(deliver);
}

void
kluster_messenger_main(Datum argument)
{
	pqsignal(SIGTERM, SignalHandlerForShutdownRequest);
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	BackgroundWorkerUnblockSignals();
	/* Without a database, because it delivers to all of them. */
	BackgroundWorkerInitializeConnection(NULL, NULL, 0);
	kluster_lift_transaction_timeout();
	SetConfigOption("kluster.failover_timeout", "0", PGC_SUSET, PGC_S_OVERRIDE);
	SetConfigOption("default_transaction_isolation", "read committed", PGC_SUSET, PGC_S_OVERRIDE);
	context = AllocSetContextCreate(TopMemoryContext, "kluster messenger", ALLOCSET_DEFAULT_SIZES);
	while (!ShutdownRequestPending)
	{
		kluster_free_old_topologies();
		if (ConfigReloadPending)
		{
			ConfigReloadPending = false;
			ProcessConfigFile(PGC_SIGHUP);
		}
		run_round();
	}
	leave();
	/* With 0 it would not be started again. */
	proc_exit(1);
}

void
kluster_messenger_init(void)
{
	kluster_lease_init();
	kluster_renewal_init();
	kluster_crash_init();
	kluster_advisory_holders_init();
	kluster_position_init();
	kluster_register_worker("kluster_messenger_main", "messenger");
}
