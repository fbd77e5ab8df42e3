/*
 * member_worker.c: the background process that keeps this compute node in step with the others (cluster/members/members.h).
 *
 * Its steps are written here in the order in which they run. None of them waits for long, because the others take the node for
 * silent without this process.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/latch.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "base/caught.h"
#include "base/ddl_settings.h"
#include "base/worker.h"
#include "cluster/advisory/advisory_holders.h"
#include "cluster/locks/lockers.h"
#include "cluster/locks/notes.h"
#include "cluster/members/members.h"
#include "definitions/holders/tending.h"
#include "definitions/log/ddl_replay.h"
#include "definitions/log/ddl_shared.h"
#include "definitions/log/ddl_store.h"
#include "definitions/sequences/sequence_block.h"
#include "member_worker.h"
#include "remote/connections/fence.h"
#include "topology/closure.h"
#include "topology/freshness.h"
#include "topology/topology.h"

/* All in ms. */
#define RENEWAL 1000
#define MEMBERS_PAUSE 200 /* between two readings of the members */
#define ALONE_PAUSE 500
#define RETRY_PAUSE 200
#define BEHIND_PAUSE 10
#define PATIENCE 1000 /* with sessions that keep the node from catching up */

/* After news, more follow soon, while writers wait. The pause is this part of the time since then. */
#define PAUSE_DIVISOR 50

extern PGDLLEXPORT void kluster_member_worker_main(Datum argument);

/* An attempt to catch up. All zero if there is none. */
static struct
{
	TimestampTz since;
	bool has_begun;
	KlusterArrears arrears;
	List *lockers;
	uint64 entry; /* of the DDL log; read when the locks are held */
	bool has_locks;
} attempt;

static MemoryContext attempt_context = NULL;

static bool
is_past(TimestampTz moment, int milliseconds)
{
	return TimestampDifferenceExceeds(moment, GetCurrentTimestamp(), milliseconds);
}

/* On a standby, the follower asks for locks like another compute node (cluster/locks/followed.h). */
static bool
has_company(void)
{
	return !kluster_is_alone() || kluster_is_closed();
}

/* Renews the row of this node when it is time, and reads those of all. */
static List *
meet_members(void)
{
	static TimestampTz renewed = 0;
	static TimestampTz read = 0;
	static List *members = NIL;
	MemoryContext caller;
	List *found;
	ListCell *cell;

	if (kluster_is_in_step() && !is_past(read, MEMBERS_PAUSE))
		return members;
	if (kluster_find_member(members, kluster_topology()->comp_id) == NULL ||
		(has_company() && is_past(renewed, RENEWAL)))
	{
		kluster_renew_member();
		renewed = GetCurrentTimestamp();
	}
	found = kluster_read_members();
	/* Catching up changes the row of this node. */
	read = kluster_is_in_step() ? GetCurrentTimestamp() : 0;
	list_free_deep(members);
	members = NIL;
	caller = MemoryContextSwitchTo(TopMemoryContext);
	foreach(cell, found)
		members =
			lappend(members, memcpy(palloc(sizeof(KlusterMember)), lfirst(cell), sizeof(KlusterMember)));
	MemoryContextSwitchTo(caller);
	return members;
}

/* A new node waits for the last step. */
static void
follow_company(const KlusterMember *self, List *members)
{
	if (list_length(members) == 1 && !(self->alone && kluster_is_alone()))
		kluster_become_alone();
	else if (list_length(members) > 1 && (self->alone || kluster_is_alone()))
	{
		kluster_stop_being_alone();
		kluster_publish_notes();
		if (kluster_are_advisory_locks_published())
			kluster_confirm_published();
	}
}

/* The others may have given the locks of these sessions to somebody else. Returns true if there are none any more. */
static bool
end_sessions_with_locks(void)
{
	/* Advisory locks with rows have a lease instead. */
	bool has_no_unclaimed = kluster_end_unclaimed_holders();

	return kluster_end_locking_sessions() && has_no_unclaimed;
}

static bool
have_all_published(const KlusterMember *self, List *members)
{
	bool all = true;
	ListCell *cell;

	/* Nobody can be excluded then, and no lock protects a write. This node catches up again when the cluster opens. */
	if (kluster_is_closed())
		return true;
	foreach(cell, members)
	{
		const KlusterMember *member = lfirst(cell);

		if (member == self || !member->alone || member->fenced)
			continue;
		if (member->silent || member->excluded)
			kluster_go_on_without(member->comp_id);
		else
			all = false;
	}
	return all;
}

static bool
has_applied(uint64 entry)
{
	kluster_ddl_note_newest(entry);
	if (kluster_ddl_progress().applied < entry)
		kluster_ddl_wake_launcher();
	return kluster_ddl_progress().applied >= entry;
}

static void
begin_attempt(const KlusterMember *self, List *members)
{
	KlusterArrears arrears = kluster_arrears();
	MemoryContext caller;

	/* The others wait for a node that is back, so it first does what may take long. */
	if (self->excluded && !(end_sessions_with_locks() && has_applied(kluster_store_newest())))
		return;
	if (!have_all_published(self, members) || !kluster_come_back(self->fence, arrears.fence))
		return;
	kluster_withdraw_answers(0);
	arrears.fence = Max(arrears.fence, self->fence);
	attempt.arrears = arrears;
	MemoryContextReset(attempt_context);
	caller = MemoryContextSwitchTo(attempt_context);
	attempt.lockers = kluster_all_lockers();
	MemoryContextSwitchTo(caller);
	attempt.has_locks = false;
	attempt.has_begun = true;
}

static void
catch_up(const KlusterMember *self, List *members)
{
	if (attempt.since == 0)
		attempt.since = GetCurrentTimestamp();
	if (is_past(attempt.since, PATIENCE))
		kluster_end_blocking_sessions();
	attempt.has_begun = attempt.has_begun && !self->excluded;
	if (!attempt.has_begun)
		begin_attempt(self, members);
	if (!attempt.has_begun || !kluster_holds_all(attempt.lockers, kluster_all_lockers()))
		return;
	/* After the locks, because it must include the entries of the transactions that have ended meanwhile. */
	if (!attempt.has_locks)
		attempt.entry = kluster_store_newest();
	attempt.has_locks = true;
	if (!has_applied(attempt.entry))
		return;
	kluster_note_caught_up(attempt.arrears);
	memset(&attempt, 0, sizeof(attempt));
}

/* Returns the pause until the next round. */
static long
run_round(void)
{
	static TimestampTz last_news = 0;
	int64 begun = kluster_clock();
	const KlusterMember *self;
	List *members;

	if (!kluster_has_members())
	{
		kluster_assume_alone();
		kluster_note_membership(begun);
		kluster_note_caught_up(kluster_arrears());
		return ALONE_PAUSE;
	}
	members = meet_members();
	self = kluster_find_member(members, kluster_topology()->comp_id);
	if (self == NULL)
		return RETRY_PAUSE;
	if (self->excluded && kluster_is_in_step())
		kluster_fall_behind();
	if (!self->excluded)
		kluster_note_membership(begun);
	follow_company(self, members);
	if (!kluster_is_in_step())
		catch_up(self, members);
	if (kluster_tend_holders(kluster_all_lockers(), members))
		last_news = GetCurrentTimestamp();
	if (kluster_tend_blocks())
		last_news = GetCurrentTimestamp();

	if (!kluster_is_in_step())
		return attempt.since != 0 && is_past(attempt.since, PATIENCE) ? RETRY_PAUSE : BEHIND_PAUSE;
	if (!has_company())
		return ALONE_PAUSE;
	return Min(1 + TimestampDifferenceMilliseconds(last_news, GetCurrentTimestamp()) / PAUSE_DIVISOR,
			   kluster_ddl_poll_interval);
}

/* The rounds are short, so the same error is logged only once. */
static void
log_failure(void)
{
	static char last[256] = "";
	const ErrorData *failure = CopyErrorData();

	if (strncmp(last, failure->message, sizeof(last) - 1) != 0)
		ereport(LOG,
				(errmsg("this compute node cannot follow the locks of the cluster: %s", failure->message)));
	strlcpy(last, failure->message, sizeof(last));
}

static long
run_safely(MemoryContext context)
{
	uint32 held = InterruptHoldoffCount;
	volatile long pause = RETRY_PAUSE;

	PG_TRY();
	{
		StartTransactionCommand();
		MemoryContextSwitchTo(context);
		pause = run_round();
		CommitTransactionCommand();
		kluster_note_contact(true);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		log_failure();
		kluster_dismiss_error(held);
		AbortCurrentTransaction();
		kluster_note_contact(false);
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
	MemoryContextReset(context);
	return pause;
}

void
kluster_member_worker_main(Datum argument)
{
	MemoryContext context = AllocSetContextCreate(TopMemoryContext, "kluster member", ALLOCSET_DEFAULT_SIZES);

	pqsignal(SIGTERM, die);
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	BackgroundWorkerUnblockSignals();
	kluster_connect_worker(KLUSTER_HOME_DATABASE);
	/* The next round repeats what has failed. */
	SetConfigOption("kluster.failover_timeout", "0", PGC_SUSET, PGC_S_OVERRIDE);
	attempt_context = AllocSetContextCreate(TopMemoryContext, "kluster catching up", ALLOCSET_SMALL_SIZES);
	kluster_register_member_worker();
	for (;;)
	{
		long pause = kluster_ddl_poll_interval;

		CHECK_FOR_INTERRUPTS();
		kluster_free_old_topologies();
		if (ConfigReloadPending)
		{
			ConfigReloadPending = false;
			ProcessConfigFile(PGC_SIGHUP);
		}
		MemoryContextSwitchTo(context);
		if (kluster_can_follow())
			pause = run_safely(context);
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, pause, PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
	}
}

void
kluster_member_worker_init(void)
{
	kluster_register_worker("kluster_member_worker_main", "member worker");
}
