/*
 * local_waits.c: reads and ends waits in PostgreSQL's lock manager (see local_waits.h).
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "utils/array.h"
#include "utils/fmgrprotos.h"
#include "utils/timestamp.h"

#include "cluster/deadlocks/local_waits.h"

/* In ms after deadlock_timeout. By then PostgreSQL has ended the cycles that it can see, so none gets a second victim. */
#define MARGIN_MILLISECONDS 100

static bool
is_long(TimestampTz since)
{
	return since != 0 &&
		   TimestampDifferenceExceeds(since, GetCurrentTimestamp(), DeadlockTimeout + MARGIN_MILLISECONDS);
}

bool
kluster_has_local_waits(void)
{
	for (PGPROC *process = ProcGlobal->allProcs; process < ProcGlobal->allProcs + MaxBackends; process++)
		if (process->waitLock != NULL && is_long((TimestampTz) pg_atomic_read_u64(&process->waitStart)))
			return true;
	return false;
}

static List *
blockers_of(int pid)
{
	ArrayType *array = DatumGetArrayTypeP(DirectFunctionCall1(pg_blocking_pids, Int32GetDatum(pid)));
	const int32 *pids = (const int32 *) ARR_DATA_PTR(array);
	List *blockers = NIL;

	for (int i = 0; i < ArrayGetNItems(ARR_NDIM(array), ARR_DIMS(array)); i++)
		blockers = list_append_unique_int(blockers, pids[i]);
	return blockers;
}

List *
kluster_local_waits(void)
{
	LockData *all = kluster_has_local_waits() ? GetLockStatusData() : NULL;
	List *waits = NIL;

	for (int i = 0; all != NULL && i < all->nelements; i++)
	{
		const LockInstanceData *each = &all->locks[i];
		KlusterLocalWait *wait;

		if (each->waitLockMode == NoLock || each->pid != each->leaderPid || !is_long(each->waitStart))
			continue;
		wait = palloc(sizeof(KlusterLocalWait));
		*wait = (KlusterLocalWait){each->pid, each->locktag, each->waitStart, blockers_of(each->pid)};
		waits = lappend(waits, wait);
	}
	return waits;
}

/* As CheckDeadLock() of PostgreSQL does for its own process. */
void
kluster_end_local_wait(const KlusterLocalWait *wait)
{
	uint32 hash = LockTagHashCode(&wait->tag);
	PGPROC *process = BackendPidGetProc(wait->pid);
	const LOCK *lock;
	bool still_waits;

	if (process == NULL)
		return;
	LWLockAcquire(LockHashPartitionLock(hash), LW_EXCLUSIVE);
	lock = process->waitLock;
	still_waits = lock != NULL && process->pid == wait->pid &&
				  memcmp(&lock->tag, &wait->tag, sizeof(LOCKTAG)) == 0 &&
				  (TimestampTz) pg_atomic_read_u64(&process->waitStart) == wait->since &&
				  process->waitStatus == PROC_WAIT_STATUS_WAITING;
	if (still_waits)
		RemoveFromWaitQueue(process, hash);
	LWLockRelease(LockHashPartitionLock(hash));
	if (!still_waits)
		return;
	SetLatch(&process->procLatch);
	ereport(LOG, (errmsg("the wait of process %d is ended, because it is part of a deadlock in the cluster",
						 wait->pid)));
}
