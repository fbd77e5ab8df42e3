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
#include "storage/latch.h"
#include "tcop/tcopprot.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "base/caught.h"
#include "base/ddl_settings.h"
#include "base/wakeup.h"
#include "base/worker.h"
#include "cluster/advisory/advisory_holders.h"
#include "cluster/locks/holders.h"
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
#define QUIET_PAUSE 10000 /* between two readings without a wake-up */
#define MEMBERS_PAUSE 200 /* the same for the members, while it matters which are silent */
#define HOLD_PAUSE (KLUSTER_HOLD_TIME / KLUSTER_MILLISECOND / 4)
#define UNSETTLED_PAUSE 5
#define RETRY_PAUSE 200
#define BEHIND_PAUSE 10
#define PATIENCE 1000 /* with sessions that keep the node from catching up */

/* While a step must be repeated, the pause grows by this part of the time that has passed. */
#define PAUSE_DIVISOR 20

#define TOPICS (KLUSTER_ON_MEMBERS | KLUSTER_ON_LOCKERS)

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

/* What the last rounds have found. All zero after a failure, so that everything is read again. */
static struct
{
	int64 renewed_at;
	int64 members_at;
	int64 lockers_at;
	bool has_lockers; /* of other nodes */
	int64 unsettled_since;
} last;

/* When the next round begins. */
typedef struct Pause
{
	long milliseconds;
	int topics;
} Pause;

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

/* A node that is alone writes nothing, and reads its row instead. */
static void
renew(bool has_row)
{
	int64 begun = kluster_clock();

	if (has_row && has_company() && kluster_confirm_member())
		kluster_note_membership(begun);
	else
	{
		if (!has_row || has_company())
			kluster_renew_member();
		last.members_at = 0;
	}
	last.renewed_at = begun;
}

/* Renews the row of this node and reads those of all, each when it is time. */
static List *
meet_members(void)
{
	static List *members = NIL;
	static bool had_company = false;
	int64 begun = kluster_clock();
	const KlusterMember *self = kluster_find_member(members, kluster_topology()->comp_id);
	MemoryContext caller;
	List *found;
	ListCell *cell;

	if (self == NULL || had_company != has_company() || kluster_age(last.renewed_at) >= RENEWAL)
		renew(self != NULL);
	had_company = has_company();
	if (kluster_is_in_step() && !kluster_is_raised(KLUSTER_ON_MEMBERS, last.members_at) &&
		kluster_age(last.members_at) <
			(last.has_lockers || last.unsettled_since != 0 ? MEMBERS_PAUSE : QUIET_PAUSE))
		return members;
	found = kluster_read_members();
	last.members_at = begun;
	self = kluster_find_member(found, kluster_topology()->comp_id);
	if (self != NULL && !self->excluded)
		kluster_note_membership(begun);
	list_free_deep(members);
	members = NIL;
	caller = MemoryContextSwitchTo(TopMemoryContext);
	foreach(cell, found)
		members =
			lappend(members, memcpy(palloc(sizeof(KlusterMember)), lfirst(cell), sizeof(KlusterMember)));
	MemoryContextSwitchTo(caller);
	return members;
}

/* A new node waits for the last step. Returns whether there was something to do. */
static bool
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
	else
		return false;
	return true;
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
		kluster_wake(KLUSTER_ON_LOG);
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

/* Returns whether it must be repeated soon. */
static bool
follow_lockers(List *members)
{
	List *lockers;
	ListCell *cell;

	if (kluster_is_in_step() && !last.has_lockers && last.unsettled_since == 0 && kluster_holders() == NIL &&
		!kluster_is_raised(TOPICS, last.lockers_at) && kluster_age(last.lockers_at) < QUIET_PAUSE)
		return false;
	last.lockers_at = kluster_clock();
	lockers = kluster_all_lockers();
	last.has_lockers = false;
	foreach(cell, lockers)
		last.has_lockers |= ((KlusterLocker *) lfirst(cell))->comp_id != kluster_topology()->comp_id;
	return kluster_tend_holders(lockers, members);
}

static Pause
pause_in_step(void)
{
	Pause pause = {RENEWAL - kluster_age(last.renewed_at), TOPICS};

	/* The summary shows neither recalls nor the end of a transaction. */
	if (last.has_lockers)
		pause.topics |= KLUSTER_ON_PEERS;
	if (kluster_holds_values())
		pause = (Pause){Min(pause.milliseconds, HOLD_PAUSE), TOPICS | KLUSTER_ON_PEERS};
	if (last.unsettled_since != 0)
	{
		long soon = UNSETTLED_PAUSE + kluster_age(last.unsettled_since) / PAUSE_DIVISOR;

		pause.milliseconds = Min(pause.milliseconds, Min(soon, kluster_ddl_poll_interval));
	}
	return pause;
}

static Pause
run_round(int64 begun)
{
	const KlusterMember *self;
	List *members;
	bool is_unsettled;

	if (!kluster_has_members())
	{
		kluster_assume_alone();
		kluster_note_membership(begun);
		kluster_note_caught_up(kluster_arrears());
		return (Pause){RENEWAL, TOPICS};
	}
	members = meet_members();
	self = kluster_find_member(members, kluster_topology()->comp_id);
	if (self == NULL)
		return (Pause){RETRY_PAUSE};
	if (self->excluded && kluster_is_in_step())
		kluster_fall_behind();
	is_unsettled = follow_company(self, members);
	if (!kluster_is_in_step())
		catch_up(self, members);
	is_unsettled |= follow_lockers(members);
	is_unsettled |= kluster_tend_blocks();
	if (!is_unsettled || last.unsettled_since == 0)
		last.unsettled_since = is_unsettled ? begun : 0;

	if (kluster_is_in_step())
		return pause_in_step();
	return (Pause){attempt.since != 0 && is_past(attempt.since, PATIENCE) ? RETRY_PAUSE : BEHIND_PAUSE};
}

static Pause
run_safely(MemoryContext context, int64 begun)
{
	uint32 held = InterruptHoldoffCount;
	volatile Pause pause = {RETRY_PAUSE};

	PG_TRY();
	{
		StartTransactionCommand();
		MemoryContextSwitchTo(context);
		pause = run_round(begun);
		CommitTransactionCommand();
		kluster_note_contact(true);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		kluster_log_once("this compute node cannot follow the locks of the cluster",
						 CopyErrorData()->message);
		memset(&last, 0, sizeof(last));
		kluster_dismiss_error(held);
		AbortCurrentTransaction();
		kluster_note_contact(false);
	}
	PG_END_TRY();
	return pause;
}

void
kluster_member_worker_main(Datum argument)
{
	MemoryContext context = AllocSetContextCreate(TopMemoryContext, "kluster member", ALLOCSET_DEFAULT_SIZES);

	kluster_prepare_rounds(die);
	attempt_context = AllocSetContextCreate(TopMemoryContext, "kluster catching up", ALLOCSET_SMALL_SIZES);
	for (;;)
	{
		int64 begun = kluster_clock();
		Pause pause = {RENEWAL, TOPICS};

		kluster_begin_round(context);
		kluster_free_old_topologies();
		if (kluster_can_follow())
			pause = run_safely(context, begun);
		kluster_await_topics(pause.topics, begun, pause.milliseconds, PG_WAIT_EXTENSION);
	}
}

void
kluster_member_worker_init(void)
{
	kluster_register_worker("kluster_member_worker_main", "member worker");
}
