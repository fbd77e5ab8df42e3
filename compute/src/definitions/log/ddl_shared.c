/*
 * ddl_shared.c: the position of this compute node in the definitions log.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "nodes/pg_list.h"
#include "pgstat.h"
#include "storage/condition_variable.h"
#include "storage/latch.h"
#include "storage/ipc.h"
#include "storage/shmem.h"
#include "storage/spin.h"
#include "utils/array.h"
#include "utils/fmgrprotos.h"
#include "utils/timestamp.h"

#include "base/wait_note.h"
#include "definitions/log/ddl_failure.h"
#include "definitions/log/ddl_shared.h"
#include "base/shared_memory.h"

typedef struct Shared
{
	slock_t mutex;
	KlusterDdlProgress progress;
	int applier; /* its process id; 0: none has run */
	ConditionVariable changed;
} Shared;

static Shared *shared = NULL;

static void
begin(void)
{
	bool found;

	shared = ShmemInitStruct("kluster definitions", sizeof(Shared), &found);
	if (!found)
	{
		memset(shared, 0, sizeof(Shared));
		SpinLockInit(&shared->mutex);
		ConditionVariableInit(&shared->changed);
	}
}

void
kluster_ddl_shared_init(void)
{
	kluster_share(sizeof(Shared), NULL, begin);
}

KlusterDdlProgress
kluster_ddl_progress(void)
{
	KlusterDdlProgress progress;

	SpinLockAcquire(&shared->mutex);
	progress = shared->progress;
	SpinLockRelease(&shared->mutex);
	return progress;
}

void
kluster_ddl_set_applied(uint64 applied)
{
	SpinLockAcquire(&shared->mutex);
	shared->progress.applied = applied;
	SpinLockRelease(&shared->mutex);
	kluster_ddl_forget_failure(applied);
	ConditionVariableBroadcast(&shared->changed);
}

void
kluster_ddl_note_applied(uint64 id)
{
	SpinLockAcquire(&shared->mutex);
	shared->progress.applied = Max(shared->progress.applied, id);
	shared->progress.newest = Max(shared->progress.newest, id);
	SpinLockRelease(&shared->mutex);
	kluster_ddl_forget_failure(kluster_ddl_progress().applied);
	ConditionVariableBroadcast(&shared->changed);
}

void
kluster_ddl_note_loaded(uint64 id)
{
	SpinLockAcquire(&shared->mutex);
	shared->progress.loaded = id;
	SpinLockRelease(&shared->mutex);
	kluster_ddl_forget_failure(PG_UINT64_MAX);
}

void
kluster_ddl_note_local_change(void)
{
	SpinLockAcquire(&shared->mutex);
	shared->progress.local_changes++;
	SpinLockRelease(&shared->mutex);
}

void
kluster_ddl_note_newest(uint64 newest)
{
	SpinLockAcquire(&shared->mutex);
	shared->progress.newest = Max(shared->progress.newest, newest);
	SpinLockRelease(&shared->mutex);
}

static void
set_following(bool following)
{
	TimestampTz now = GetCurrentTimestamp();

	SpinLockAcquire(&shared->mutex);
	if (!shared->progress.following)
		shared->progress.following_since = now;
	shared->progress.following = following;
	SpinLockRelease(&shared->mutex);
	ConditionVariableBroadcast(&shared->changed);
}

void
kluster_ddl_note_following(void)
{
	set_following(true);
}

void
kluster_ddl_note_restoring(void)
{
	set_following(false);
}

bool
kluster_ddl_await(uint64 id, int milliseconds)
{
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), milliseconds);
	bool reached;

	ConditionVariablePrepareToSleep(&shared->changed);
	for (;;)
	{
		long left = TimestampDifferenceMilliseconds(GetCurrentTimestamp(), until);

		reached = kluster_ddl_progress().applied >= id;
		if (reached || left <= 0)
			break;
		kluster_note_wait(KLUSTER_FOR_APPLIER, shared->applier, NULL);
		(void) ConditionVariableTimedSleep(&shared->changed, Min(left, 200), PG_WAIT_EXTENSION);
	}
	ConditionVariableCancelSleep();
	/* Otherwise the caller waits again, or gives up its transaction. */
	if (reached)
		kluster_end_wait();
	return reached;
}

void
kluster_ddl_register_applier(void)
{
	shared->applier = MyProcPid;
}

/* Also by way of other processes that wait for locks. */
static bool
waits_for_this_process(int waiter)
{
	List *reached = list_make1_int(waiter);

	for (int next = 0; next < list_length(reached); next++)
	{
		ArrayType *blockers = DatumGetArrayTypeP(
			DirectFunctionCall1(pg_blocking_pids, Int32GetDatum(list_nth_int(reached, next))));

		for (int i = 0; i < ArrayGetNItems(ARR_NDIM(blockers), ARR_DIMS(blockers)); i++)
			reached = list_append_unique_int(reached, ((int32 *) ARR_DATA_PTR(blockers))[i]);
	}
	return waiter != MyProcPid && list_member_int(reached, MyProcPid);
}

void
kluster_require_free_applier(void)
{
	if (waits_for_this_process(shared->applier))
		ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
						errmsg("could not serialize access due to concurrent DDL on another compute node"),
						errdetail("It has changed an object that this transaction uses."),
						errhint("Run the transaction again.")));
}
