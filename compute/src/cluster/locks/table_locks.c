/*
 * table_locks.c: the locks that the transaction of this session has in the cluster (see table_locks.h).
 */
#include "postgres.h"

#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "utils/hsearch.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "base/assertion.h"
#include "base/caught.h"
#include "base/compat.h"
#include "base/ddl_settings.h"
#include "base/wakeup.h"
#include "base/worker.h"
#include "cluster/locks/answers.h"
#include "cluster/locks/notes.h"
#include "cluster/locks/table_locks.h"
#include "cluster/members/members.h"
#include "remote/connections/fence.h"
#include "topology/topology.h"

/* All zero while the transaction has no such locks. */
static struct
{
	KlusterLocker locker;
	List *locks;
	List *pinned; /* also held as locks of the session */
	HTAB *seen;	  /* of KlusterHeld: local locks that need no spreading any more; NULL: none */
	bool is_noted;
	bool may_have_row;
	bool has_row;
} own;

static MemoryContext context = NULL;

/* The transaction that has just ended, if other nodes may still hold its locks; 0: none. */
static uint64 ended = 0;

static void
begin_locking(void)
{
	uint64 token = 0;
	LOCKTAG tag;

	if (own.locker.token != 0)
		return;
	if (context == NULL)
		context = AllocSetContextCreate(TopMemoryContext, "kluster locks", ALLOCSET_SMALL_SIZES);
	/* A node that is alone has to find it without the metadata server. */
	if (!pg_strong_random(&token, sizeof(token)))
		ereport(ERROR, (errcode(ERRCODE_INTERNAL_ERROR), errmsg("could not generate a random number")));
	token = (token >> 1) | 1;
	strlcpy(own.locker.database, get_database_name(MyDatabaseId), NAMEDATALEN);
	own.locker.comp_id = kluster_topology()->comp_id;
	own.locker.pid = MyProcPid;
	tag = kluster_token_tag(token);
	(void) LockAcquire(&tag, ExclusiveLock, true, false);
	own.locker.token = token;
}

void
kluster_lock_from_home(void)
{
	begin_locking();
	if (own.locks == NIL)
		strlcpy(own.locker.database, KLUSTER_HOME_DATABASE, NAMEDATALEN);
}

uint64
kluster_begin_defining(void)
{
	begin_locking();
	own.locker.defines = true;
	return own.locker.token;
}

bool
kluster_may_change_tables(void)
{
	return own.locker.defines || own.locks != NIL;
}

bool
kluster_is_locker(void)
{
	return own.has_row;
}

void
kluster_fail_abandoned(void)
{
	ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					errmsg("the other compute nodes have ended this transaction"),
					errdetail("This compute node has not answered for several seconds."),
					errhint("Roll the transaction back, and run it again.")));
}

/* DDL always has a row, because its locks must outlive this server. */
static bool
keeps_to_itself(void)
{
	if (own.locker.defines || own.may_have_row || !kluster_is_alone() || !kluster_note_locker(&own.locker))
		return false;
	own.is_noted = true;
	return kluster_is_alone();
}

/* Returns false if no other node can learn of the locks now. */
static bool
publish(int settled, uint32 first, bool nowait)
{
	own.locker.serial++;
	own.locker.locks = kluster_locks_text(own.locks);
	own.locker.settled = settled;
	own.locker.first = first;
	own.locker.nowait = nowait;
	if (keeps_to_itself() || !kluster_has_members())
		return false;
	own.may_have_row = true;
	if (!own.has_row)
		kluster_add_locker(&own.locker, true);
	else if (!kluster_change_locker(&own.locker))
		kluster_fail_abandoned();
	own.has_row = true;
	return true;
}

static KlusterLock *
add(const KlusterLock *lock)
{
	MemoryContext caller;

	begin_locking();
	caller = MemoryContextSwitchTo(context);
	own.locks = lappend(own.locks, kluster_copy_lock(lock));
	MemoryContextSwitchTo(caller);
	return llast(own.locks);
}

/* Adds the locks that the transaction lacks, and returns them. */
static List *
add_new(List *locks)
{
	List *fresh = NIL;
	ListCell *cell;

	foreach(cell, locks)
		if (lfirst(cell) != NULL && !kluster_is_covered(own.locks, lfirst(cell)))
			fresh = lappend(fresh, add(lfirst(cell)));
	return fresh;
}

static void
acquire_here(List *locks, bool nowait)
{
	ListCell *cell;

	foreach(cell, locks)
		if (!((KlusterLock *) lfirst(cell))->is_taken)
			kluster_acquire(lfirst(cell), nowait);
}

static const char *
first_relation(List *locks)
{
	ListCell *cell;

	foreach(cell, locks)
		if (((KlusterLock *) lfirst(cell))->schema != NULL)
			return ((KlusterLock *) lfirst(cell))->name;
	return NULL;
}

/* `first`: the node that takes them before this one; 0: none. */
static void
take_everywhere(List *fresh, uint32 first, bool nowait)
{
	int settled = list_length(own.locks) - list_length(fresh);
	const char *relation = first_relation(fresh);
	TimestampTz since = GetCurrentTimestamp();
	bool is_published = first != 0 && publish(settled, first, nowait) &&
						kluster_await_answers(&own.locker, first, since, relation);

	acquire_here(fresh, nowait);
	/* Without the first node, the others would wait for it. */
	if (is_published || publish(settled, 0, nowait))
		(void) kluster_await_answers(&own.locker, 0, GetCurrentTimestamp(), relation);
}

/* The locks of a request that has failed must not count as granted. */
static void
take_or_forget(List *fresh, uint32 first, bool nowait)
{
	PG_TRY();
	{
		take_everywhere(fresh, first, nowait);
	}
	PG_CATCH();
	{
		ListCell *cell;

		foreach(cell, fresh)
			((KlusterLock *) lfirst(cell))->is_taken = false;
		PG_RE_THROW();
	}
	PG_END_TRY();
}

static bool
is_spreading(void)
{
	const KlusterTopology *topology =
		MyProcPort == NULL || kluster_local_ddl ? NULL : kluster_topology_if_set();

	return topology != NULL && topology->metadata_host != NULL;
}

static bool
lacks_one(List *locks)
{
	ListCell *cell;

	foreach(cell, locks)
		if (lfirst(cell) != NULL && !kluster_is_covered(own.locks, lfirst(cell)))
			return true;
	return false;
}

bool
kluster_take_locks(List *locks, bool nowait)
{
	uint32 first;

	if (!lacks_one(locks))
		return false;
	first = kluster_is_alone() || !kluster_has_members() ? 0 : kluster_first_node();
	take_or_forget(add_new(locks), first == kluster_topology()->comp_id ? 0 : first, nowait);
	return true;
}

/* Returns whether this lock is seen for the first time. */
static bool
note_seen(const KlusterHeld *held)
{
	bool found;

	begin_locking();
	if (own.seen == NULL)
	{
		HASHCTL layout = {.keysize = sizeof(KlusterHeld), .entrysize = sizeof(KlusterHeld), .hcxt = context};

		own.seen = hash_create("kluster seen locks", 64, &layout, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	}
	(void) hash_search(own.seen, held, HASH_ENTER, &found);
	return !found;
}

static void
spread(bool nowait)
{
	List *locks = NIL;
	List *held = is_spreading() ? kluster_strong_locks() : NIL;
	ListCell *cell;

	foreach(cell, held)
	{
		const KlusterHeld *one = lfirst(cell);
		KlusterLock *lock = note_seen(one) ? kluster_relation_lock(one->relid, one->mode) : NULL;

		if (lock == NULL)
			continue;
		SET_LOCKTAG_RELATION(lock->tag, MyDatabaseId, one->relid);
		lock->is_taken = true;
		if (!kluster_is_covered(own.locks, lock))
			locks = lappend(locks, lock);
		else if (kluster_find_lock(own.locks, lock) == NULL)
			/* It may outlive the stronger lock, which may belong to an inner subtransaction. */
			(void) add(lock);
	}
	list_free_deep(held);
	if (lacks_one(locks))
		take_or_forget(add_new(locks), 0, nowait);
}

void
kluster_spread_locks(void)
{
	spread(false);
}

void
kluster_spread_locks_at_once(void)
{
	spread(true);
}

bool
kluster_has_lock(const KlusterLock *lock)
{
	return kluster_is_covered(own.locks, lock);
}

int
kluster_count_name_locks(void)
{
	int count = 0;
	ListCell *cell;

	foreach(cell, own.locks)
		count += ((KlusterLock *) lfirst(cell))->schema == NULL;
	return count;
}

static bool
is_held(const KlusterLock *lock)
{
	return lock->is_taken && kluster_has_tag(lock) && kluster_holds_tag(&lock->tag, lock->mode);
}

void
kluster_pin_locks(void)
{
	MemoryContext caller = CurrentMemoryContext;
	ListCell *cell;

	foreach(cell, own.locks)
	{
		KlusterLock *lock = lfirst(cell);

		if (!is_held(lock) || list_member_ptr(own.pinned, lock))
			continue;
		(void) LockAcquire(&lock->tag, lock->mode, true, false);
		MemoryContextSwitchTo(context);
		own.pinned = lappend(own.pinned, lock);
		MemoryContextSwitchTo(caller);
	}
}

/* Runs a step of a cleanup; false after an error. The others then keep the locks for longer, which is safe. */
static bool
try_step(void (*step)(void))
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = MemoryContextSwitchTo(context);
	volatile bool done = true;

	PG_TRY();
	{
		step();
	}
	PG_CATCH();
	{
		kluster_dismiss_error(held);
		done = false;
	}
	PG_END_TRY();
	MemoryContextSwitchTo(caller);
	return done;
}

static void
publish_rest(void)
{
	(void) publish(list_length(own.locks), 0, false);
}

void
kluster_release_unheld_locks(void)
{
	int before = list_length(own.locks);
	ListCell *cell;

	if (own.seen != NULL)
		hash_destroy(own.seen);
	own.seen = NULL;
	foreach(cell, own.locks)
		if (!is_held(lfirst(cell)))
			own.locks = foreach_delete_current(own.locks, cell);
	if (list_length(own.locks) < before)
		(void) try_step(publish_rest);
}

static void
remove_row(void)
{
	kluster_remove_locker(own.locker.token);
}

void
kluster_end_locks(bool is_clean)
{
	LOCKTAG tag = kluster_token_tag(own.locker.token);
	bool has_row = own.may_have_row;
	bool is_left;
	ListCell *cell;

	if (own.locker.token == 0)
		return;
	if (own.is_noted && kluster_remove_note(own.locker.token))
		has_row = true;
	is_left = has_row && !(is_clean && try_step(remove_row));
	ended = has_row && !is_left ? own.locker.token : 0;
	foreach(cell, own.pinned)
		(void) LockRelease(&((KlusterLock *) lfirst(cell))->tag, ((KlusterLock *) lfirst(cell))->mode, true);
	(void) LockRelease(&tag, ExclusiveLock, true);

	/* A holder takes over. Until it has the locks, this node must not use what is still to be undone. */
	if (is_left && !is_clean)
		kluster_fall_behind();
	else if (is_left)
		kluster_wake(KLUSTER_ON_LOCKERS);
	memset(&own, 0, sizeof(own));
	MemoryContextReset(context);
}

static void
await_release(void)
{
	kluster_await_release(ended,
						  TimestampTzPlusMilliseconds(GetCurrentTimestamp(), kluster_ddl_follow_timeout));
}

void
kluster_await_end_of_locks(void)
{
	if (ended == 0)
		return;
	KLUSTER_ASSERT(own.locker.token == 0);
	(void) try_step(await_release);
	ended = 0;
	MemoryContextReset(context);
}

void
kluster_refuse_prepare_with_locks(void)
{
	if (own.may_have_row)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot PREPARE a transaction that has locked tables on other compute nodes")));
	kluster_end_locks(true);
}
