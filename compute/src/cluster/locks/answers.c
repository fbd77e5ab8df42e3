/*
 * answers.c: a session waits for the other compute nodes.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "pgstat.h"

#include "storage/lock.h"
#include "storage/proc.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "base/wait_note.h"
#include "base/wakeup.h"
#include "cluster/locks/answers.h"
#include "cluster/locks/demands.h"
#include "cluster/members/members.h"
#include "topology/topology.h"

/* In ms; between two checks of the time-outs. */
#define TICK 20

/* In ms; until then the wait is for the round trip, and not for a lock. Neither lock_timeout nor the statistics count it. */
#define ROUND_TRIP 100

/* In ms; the same for the lock of a name. It keeps no query waiting, so a slow answer need not end the statement. */
#define WAIT_FOR_NAME 1000

/* In ms; between two readings of the members during a wait. It takes seconds until one counts as silent. */
#define MEMBERS_PAUSE 100

uint32
kluster_first_node(void)
{
	uint32 own = kluster_topology()->comp_id;
	List *members;
	ListCell *cell;

	if (kluster_is_alone())
		return own;
	members = kluster_read_members();
	/* Others would take the transaction for that of a deleted node. */
	if (kluster_find_member(members, own) == NULL)
		kluster_renew_member();
	foreach(cell, members)
	{
		const KlusterMember *member = lfirst(cell);

		if (!member->excluded && member->comp_id < own)
			return member->comp_id;
	}
	return own;
}

/* Returns whether the answers should be read again. */
static bool
pause_after(KlusterPeerWait *wait, TimestampTz since)
{
	return kluster_await_peers(wait, TICK,
							   TimestampDifferenceExceeds(since, GetCurrentTimestamp(), ROUND_TRIP)
								   ? PG_WAIT_LOCK | LOCKTAG_RELATION
								   : PG_WAIT_EXTENSION);
}

static const KlusterAnswer *
answer_of(List *answers, uint32 comp_id)
{
	ListCell *cell;

	foreach(cell, answers)
		if (((KlusterAnswer *) lfirst(cell))->comp_id == comp_id)
			return lfirst(cell);
	return NULL;
}

static void
raise_answer(const KlusterAnswer *answer, const char *relation)
{
	kluster_raise_unmet_demand(answer->sqlstate, relation, answer->comp_id);
	if (answer->sqlstate == ERRCODE_LOCK_NOT_AVAILABLE)
		ereport(ERROR,
				(errcode(answer->sqlstate), errmsg("could not obtain lock on relation \"%s\"", relation),
				 errdetail("A session of compute node %u uses it.", answer->comp_id)));
	if (answer->sqlstate == ERRCODE_FEATURE_NOT_SUPPORTED)
		ereport(ERROR, (errcode(answer->sqlstate), errmsg("cannot alter temporary tables of other sessions"),
						errdetail("A temporary table on compute node %u inherits from the table.",
								  answer->comp_id)));
	if (answer->sqlstate == ERRCODE_T_R_DEADLOCK_DETECTED)
		ereport(ERROR,
				(errcode(answer->sqlstate), errmsg("deadlock detected"),
				 errdetail("This transaction has waited for a lock on compute node %u.", answer->comp_id)));
	ereport(ERROR, (errcode(answer->sqlstate),
					errmsg("compute node %u could not take the locks of this transaction", answer->comp_id),
					errhint("See the log of that compute node, and run the transaction again.")));
}

typedef struct Waiting
{
	const KlusterLocker *locker;
	uint32 only;
	const char *relation;
	bool has_all;  /* no node was left out */
	List *members; /* NIL: they must be read */
	TimestampTz members_at;
} Waiting;

/* Is there nothing more to wait for from this node? */
static bool
is_settled(Waiting *waiting, const KlusterMember *member, const KlusterAnswer *answer)
{
	bool is_current = answer != NULL && answer->serial == waiting->locker->serial;

	if (member->comp_id == waiting->locker->comp_id ||
		(waiting->only != 0 && member->comp_id != waiting->only) || (is_current && answer->sqlstate == 0))
		return true;
	if (is_current && answer->sqlstate != KLUSTER_CANNOT_FOLLOW)
		raise_answer(answer, waiting->relation);
	if (!is_current && !member->silent && !member->excluded)
		return false;
	if (!member->fenced)
		kluster_go_on_without(member->comp_id);
	waiting->members = NIL;
	waiting->has_all = false;
	return true;
}

/* Resets the current memory context when it reads them. A node that joins later finds the row of the locker itself. */
static List *
recent_members(Waiting *waiting)
{
	if (waiting->members == NIL ||
		TimestampDifferenceExceeds(waiting->members_at, GetCurrentTimestamp(), MEMBERS_PAUSE))
	{
		MemoryContextReset(CurrentMemoryContext);
		waiting->members = kluster_read_members();
		waiting->members_at = GetCurrentTimestamp();
	}
	return waiting->members;
}

static bool
has_answers(Waiting *waiting)
{
	List *members = recent_members(waiting);
	List *answers = kluster_answers(waiting->locker->token);
	bool settled = true;
	ListCell *cell;

	if (waiting->only != 0 && kluster_find_member(members, waiting->only) == NULL)
		waiting->has_all = false;
	foreach(cell, members)
	{
		const KlusterMember *member = lfirst(cell);

		settled = is_settled(waiting, member, answer_of(answers, member->comp_id)) && settled;
	}
	return settled;
}

bool
kluster_await_answers(const KlusterLocker *locker, uint32 only, TimestampTz since, const char *relation)
{
	Waiting waiting = {.locker = locker, .only = only, .relation = relation, .has_all = true};
	MemoryContext round =
		AllocSetContextCreate(CurrentMemoryContext, "kluster answers", ALLOCSET_SMALL_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(round);
	KlusterPeerWait wait = kluster_begin_peer_wait();
	bool is_due = true;

	/* Like every wait for a lock, it ends with a cancel, a time-out or a deadlock. */
	while (!kluster_is_alone() && !(is_due && has_answers(&waiting)))
	{
		if (LockTimeout > 0 &&
			TimestampDifferenceExceeds(since, GetCurrentTimestamp(),
									   Max(LockTimeout, relation != NULL ? ROUND_TRIP : WAIT_FOR_NAME)))
			ereport(ERROR,
					(errcode(ERRCODE_LOCK_NOT_AVAILABLE), errmsg("canceling statement due to lock timeout")));
		if (TimestampDifferenceExceeds(since, GetCurrentTimestamp(), ROUND_TRIP))
			kluster_note_wait(KLUSTER_FOR_ANSWERS, 0, relation);
		is_due = pause_after(&wait, since);
		CHECK_FOR_INTERRUPTS();
	}
	kluster_end_wait();
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(round);
	return waiting.has_all;
}

static bool
is_still_held(uint64 token)
{
	List *answers = kluster_answers(token);
	List *members = answers == NIL ? NIL : kluster_read_members();
	ListCell *cell;

	foreach(cell, members)
	{
		const KlusterMember *member = lfirst(cell);

		if (!member->silent && !member->excluded && answer_of(answers, member->comp_id) != NULL)
			return true;
	}
	return false;
}

void
kluster_await_release(uint64 token, TimestampTz until)
{
	TimestampTz since = GetCurrentTimestamp();
	KlusterPeerWait wait = kluster_begin_peer_wait();
	bool is_due = true;

	while (!kluster_is_alone() && !QueryCancelPending && !ProcDiePending && GetCurrentTimestamp() < until &&
		   (!is_due || is_still_held(token)))
		is_due = pause_after(&wait, since);
}
