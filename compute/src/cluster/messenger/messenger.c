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
#include "topology/topology.h"

/* In ms; the longest pause, and that after an error. */
#define TICK_MILLISECONDS 250

/* In ms; the longest pause while a session listens. After a notification it is shorter, and then doubles. */
#define LISTENING_MILLISECONDS 20

/* In ms; the longest time for a step. */
#define STEP_MILLISECONDS 5000

/* In ms; how long a shutdown waits for the end of the sessions with advisory locks. */
#define LEAVING_MILLISECONDS 1000

extern PGDLLEXPORT void kluster_messenger_main(Datum argument);

/* Work that is repeated while this compute node has a lease. */
typedef struct Chore
{
	void (*step)(void);
	int milliseconds;
	int64 due_at;
} Chore;

static MemoryContext context = NULL;
static long poll_milliseconds = 0;

/* A step is repeated several times a second, so the same error is logged only once. */
static void
log_failure(const ErrorData *failure)
{
	static char last[256] = "";

	if (strncmp(last, failure->message, sizeof(last) - 1) != 0)
		ereport(LOG, (errmsg("advisory locks and notifications wait for the cluster: %s",
							 failure->sqlerrcode == ERRCODE_QUERY_CANCELED ? "a server does not answer"
																		   : failure->message)));
	strlcpy(last, failure->message, sizeof(last));
}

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
		log_failure(failure);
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
	KlusterDelivery outcome = kluster_deliver_notifications();

	if (!kluster_has_listeners())
		poll_milliseconds = outcome == KLUSTER_DELIVERED ? 0 : TICK_MILLISECONDS;
	else if (outcome == KLUSTER_DELIVERED)
		poll_milliseconds = 0;
	else
		poll_milliseconds = Min(Max(2 * poll_milliseconds, 1), LISTENING_MILLISECONDS);
}

static void
do_if_due(Chore *chore)
{
	if (kluster_lease_clock() < chore->due_at)
		return;
	(void) succeeds(chore->step);
	chore->due_at = kluster_lease_clock() + chore->milliseconds;
}

/* Returns the pause in ms. */
static long
work_with_others(void)
{
	static Chore renewal = {kluster_renew_lease, 500};
	static Chore chores[] = {
		{kluster_expire_leases, 500},
		{kluster_sweep_after_crash, 500},
		{look_for_waits, TICK_MILLISECONDS},
		{kluster_remove_old_notifications, 1000},
		/* For claims that have arrived after their session had given up. */
		{sweep, 5000},
	};

	if (kluster_lease_left() == 0)
		renewal.due_at = 0;
	do_if_due(&renewal);
	if (kluster_lease_left() == 0)
		return 2 * LISTENING_MILLISECONDS;
	if ((kluster_is_sweep_asked_for() && !succeeds(sweep)) || !succeeds(deliver))
		return TICK_MILLISECONDS;
	for (size_t i = 0; i < lengthof(chores); i++)
	{
		do_if_due(&chores[i]);
		do_if_due(&renewal);
	}

	/* Waits for the metadata server reset the latch, so a request of this time would not end the pause. */
	return kluster_is_sweep_asked_for() ? 0 : poll_milliseconds;
}

static long
work(void)
{
	if (!kluster_needs_no_lease())
		return work_with_others();
	kluster_rest_lease();
	(void) succeeds(look_for_waits);
	return TICK_MILLISECONDS;
}

static void
pause_for(long milliseconds)
{
	if (milliseconds > 0)
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, milliseconds,
						 PG_WAIT_EXTENSION);
	ResetLatch(MyLatch);
	QueryCancelPending = false;
	CHECK_FOR_INTERRUPTS();
}

/* The other compute nodes need not wait for the lease of one that was stopped. */
static void
leave(void)
{
	int64 until = kluster_lease_clock() + LEAVING_MILLISECONDS;

	while (kluster_lease_left() > 0 && kluster_has_advisory_holders() && kluster_lease_clock() < until)
		pause_for(LISTENING_MILLISECONDS);
	if (kluster_lease_left() > 0 && succeeds(sweep))
		(void) succeeds(deliver);
}

static void
resign(int code, Datum argument)
{
	kluster_set_messenger(NULL);
}

void
kluster_messenger_main(Datum argument)
{
	pqsignal(SIGTERM, SignalHandlerForShutdownRequest);
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	BackgroundWorkerUnblockSignals();
	/* Without a database, because it delivers to all of them. */
	BackgroundWorkerInitializeConnection(NULL, NULL, 0);
	SetConfigOption("kluster.failover_timeout", "0", PGC_SUSET, PGC_S_OVERRIDE);
	SetConfigOption("default_transaction_isolation", "read committed", PGC_SUSET, PGC_S_OVERRIDE);
	context = AllocSetContextCreate(TopMemoryContext, "kluster messenger", ALLOCSET_DEFAULT_SIZES);
	before_shmem_exit(resign, (Datum) 0);
	kluster_set_messenger(MyLatch);
	while (!ShutdownRequestPending)
	{
		kluster_free_old_topologies();
		if (ConfigReloadPending)
		{
			ConfigReloadPending = false;
			ProcessConfigFile(PGC_SIGHUP);
		}
		pause_for(work());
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
