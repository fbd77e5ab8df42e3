/*
 * yielding.c: locks that are given up for others (see yielding.h).
 *
 * PostgreSQL cancels autovacuum only after deadlock_timeout. Here DDL already holds up the writers of other compute nodes while it waits,
 * so a timer looks for waiters.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/lmgr.h"
#include "storage/proc.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/timeout.h"
#include "utils/timestamp.h"

#include "base/compat.h"
#include "definitions/statistics/yielding.h"

#define LOOK_MILLISECONDS 5

typedef struct Watched
{
	const volatile LOCK *lock; /* in shared memory, as long as it is held */
	const struct Watched *next;
} Watched;

/* In memory of its own, because the timer still runs while a process that was killed aborts its transaction. */
static const Watched *volatile watched = NULL;
static MemoryContext context;
static TimeoutId timer;

/* A signal handler, so it reads without a lock. Readers and writers that wait for somebody else do not count. */
static void
look_for_waiters(void)
{
	LOCKMASK harmless = LOCKBIT_ON(AccessShareLock) | LOCKBIT_ON(RowShareLock) | LOCKBIT_ON(RowExclusiveLock);

	for (const Watched *each = watched; each != NULL; each = each->next)
		if ((each->lock->waitMask & ~harmless) != 0)
			QueryCancelPending = InterruptPending = true;
}

void
kluster_begin_yielding(void)
{
	LWLockAcquire(ProcArrayLock, LW_EXCLUSIVE);
	MyProc->statusFlags |= PROC_IS_AUTOVACUUM;
	ProcGlobal->statusFlags[MyProc->pgxactoff] = MyProc->statusFlags;
	LWLockRelease(ProcArrayLock);
	context = AllocSetContextCreate(TopMemoryContext, "kluster watched locks", ALLOCSET_SMALL_SIZES);
	timer = RegisterTimeout(USER_TIMEOUT, look_for_waiters);
	/* For all other locks, such as those of indexes. */
	SetConfigOption("lock_timeout", "50ms", PGC_SUSET, PGC_S_OVERRIDE);
}

bool
kluster_lock_yielding(Oid relid)
{
	Watched *added = MemoryContextAlloc(context, sizeof(Watched));
	LOCKTAG tag;

	if (!ConditionalLockRelationOid(relid, ShareUpdateExclusiveLock))
		return false;
	SET_LOCKTAG_RELATION(tag, MyDatabaseId, relid);
	*added = (Watched){kluster_local_lock(&tag, ShareUpdateExclusiveLock)->lock, watched};
	pg_compiler_barrier();
	watched = added;
	if (added->next == NULL)
		enable_timeout_every(timer, TimestampTzPlusMilliseconds(GetCurrentTimestamp(), LOOK_MILLISECONDS),
							 LOOK_MILLISECONDS);
	return true;
}

void
kluster_stop_watching_locks(void)
{
	watched = NULL;
	disable_timeout(timer, false);
	QueryCancelPending = false;
	MemoryContextReset(context);
}
