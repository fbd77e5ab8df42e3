/*
 * deadlock.c: ends deadlocks over several servers.
 *
 * A shard finds only cycles among its own locks. So a backend that has waited for some time, and has a transaction on several
 * shards, starts a worker (deadlock_worker.c). The worker asks all shards who waits for whom, and lists the victims in shared memory.
 * Each waiting backend looks for its own transaction in this list. The worker ends when nobody has waited for some seconds.
 *
 * For waits in PostgreSQL and for advisory locks, the messenger starts the worker (session_waits.h).
 *
 * Every compute node has its own worker. They need no agreement, because all choose the same victim (wait_graph.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "storage/lwlock.h"
#include "storage/proc.h"
#include "storage/shmem.h"
#include "utils/timestamp.h"

#include "base/shared_memory.h"
#include "base/worker.h"
#include "remote/connections/deadlock.h"
#include "topology/topology.h"

#define TRANCHE "kluster deadlocks"

/* Further victims are listed after these have ended. */
#define MOST_VICTIMS 64

/* In ms; a worker that has not started after this time is requested again. */
#define START_MILLISECONDS 5000

typedef struct Shared
{
	LWLock *lock;
	bool has_worker;
	TimestampTz requested_at; /* of the last request for a worker that has not started yet; 0: none */
	TimestampTz waited_at;	  /* when a search was last asked for */
	TimestampTz on_shards_at; /* ... by a backend with several branches */
	TimestampTz searched_at;  /* the begin of the search that has found the victims */
	int victim_count;
	char victims[MOST_VICTIMS][KLUSTER_XID_ROOM];
	bool yields[MOST_VICTIMS];
} Shared;

/* Read without a lock: a name that is just changing belongs to no transaction that waits. */
typedef struct Slot
{
	char name[KLUSTER_XID_ROOM];
	bool has_precedence;
} Slot;

static Shared *shared = NULL;
static Slot *slots = NULL;

static void
begin(void)
{
	bool found;

	shared = ShmemInitStruct(TRANCHE, sizeof(Shared), &found);
	if (!found)
		*shared = (Shared){.lock = &GetNamedLWLockTranche(TRANCHE)->lock};
}

void
kluster_deadlock_init(void)
{
	kluster_share(sizeof(Shared), TRANCHE, begin);
	kluster_share_slots("kluster transaction names", sizeof(Slot), (void **) &slots);
}

static void
count_branch(KlusterConnection *connection, void *count)
{
	if (connection->key.purpose == KLUSTER_DATA && connection->begun)
		++*(int *) count;
}

bool
kluster_has_several_branches(void)
{
	int count = 0;

	kluster_each_connection(count_branch, &count);
	return count > 1;
}

void
kluster_show_transaction(const char *name)
{
	Slot *own = &slots[kluster_own_slot()];

	strlcpy(own->name, name, KLUSTER_XID_ROOM);
	own->has_precedence = own->has_precedence && name[0] != '\0';
}

const char *
kluster_transaction_in_slot(int slot)
{
	return slots[slot].name[0] == '\0' ? NULL : pnstrdup(slots[slot].name, KLUSTER_XID_ROOM - 1);
}

static void
find_read_locks(KlusterConnection *connection, void *found)
{
	if (connection->has_read_locks)
		*(bool *) found = true;
}

void
kluster_blame_read_locks(const KlusterConnection *connection)
{
	bool found = false;

	kluster_each_connection(find_read_locks, &found);
	if (found)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errmsg("could not serialize access due to read/write dependencies among transactions"),
				 errdetail(
					 "On %s, this transaction and another one need rows that the other has read or changed.",
					 connection->label),
				 errhint("The transaction might succeed if retried.")));
}

void
kluster_show_precedence(bool has_precedence)
{
	slots[kluster_own_slot()].has_precedence = has_precedence;
}

bool
kluster_has_precedence_in_slot(int slot)
{
	return slots[slot].has_precedence;
}

char *
kluster_session_name(int pid)
{
	return psprintf("%u.%d", kluster_topology()->comp_id, pid);
}

/* A search from before `since` may have found a wait that is over. */
static bool
is_victim(const char *name, TimestampTz since, bool *yields)
{
	bool found = false;

	LWLockAcquire(shared->lock, LW_EXCLUSIVE);
	for (int i = 0; i < shared->victim_count && shared->searched_at >= since && !found; i++)
	{
		found = strcmp(shared->victims[i], name) == 0;
		*yields = found && shared->yields[i];
		if (found)
			shared->victims[i][0] = '\0';
	}
	LWLockRelease(shared->lock);
	return found;
}

bool
kluster_is_deadlock_victim(TimestampTz since)
{
	const char *name = kluster_transaction_in_slot(kluster_own_slot());
	bool yields;

	return is_victim(name != NULL ? name : kluster_session_name(MyProcPid), since, &yields);
}

static void
ask_for_search(bool on_shards)
{
	KlusterErrand errand = {.function = "kluster_deadlock_worker_main",
							.what = "deadlock detector",
							.database = KLUSTER_HOME_DATABASE};
	TimestampTz now = GetCurrentTimestamp();
	bool needs_worker;

	LWLockAcquire(shared->lock, LW_EXCLUSIVE);
	shared->waited_at = now;
	if (on_shards)
		shared->on_shards_at = now;
	needs_worker =
		!shared->has_worker && TimestampDifferenceExceeds(shared->requested_at, now, START_MILLISECONDS);
	if (needs_worker)
		shared->requested_at = now;
	LWLockRelease(shared->lock);
	if (needs_worker)
		(void) kluster_start_worker(&errand);
}

void
kluster_ask_for_deadlock_search(void)
{
	ask_for_search(false);
}

void
kluster_raise_deadlock(const KlusterConnection *connection)
{
	kluster_blame_read_locks(connection);
	ereport(ERROR, (errcode(ERRCODE_T_R_DEADLOCK_DETECTED), errmsg("deadlock detected"),
					errdetail("Transaction %s waits on %s for a transaction that waits for it.",
							  connection->xid, connection->label),
					errhint("Run the transaction again.")));
}

bool
kluster_check_deadlock(KlusterConnection *connection)
{
	TimestampTz since = GetCurrentStatementStartTimestamp();

	if (connection->key.purpose != KLUSTER_DATA || !connection->begun ||
		connection->prepared != KLUSTER_NOT_PREPARED || !INTERRUPTS_CAN_BE_PROCESSED() ||
		!TimestampDifferenceExceeds(since, GetCurrentTimestamp(), KLUSTER_LOOK_MILLISECONDS))
		return true;
	if (is_victim(connection->xid, since, &connection->gives_way))
	{
		if (!connection->gives_way)
			kluster_raise_deadlock(connection);
		return false;
	}
	if (kluster_has_several_branches())
		ask_for_search(true);
	return true;
}

void
kluster_check_wait_aside(const KlusterConnection *connection, TimestampTz since)
{
	if (!TimestampDifferenceExceeds(since, GetCurrentTimestamp(), KLUSTER_LOOK_MILLISECONDS))
		return;
	if (kluster_is_deadlock_victim(since))
		kluster_raise_deadlock(connection);
	ask_for_search(true);
}

/* The next search may replace the list before their next look. */
static void
wake_victims(List *victims)
{
	for (int i = 0; i < MaxBackends && victims != NIL; i++)
	{
		const char *name = kluster_transaction_in_slot(i);

		if (name != NULL && list_member(victims, makeString(pstrdup(name))))
			SetLatch(&ProcGlobal->allProcs[i].procLatch);
	}
}

void
kluster_list_victims(List *victims, List *yielding, TimestampTz searched_at)
{
	LWLockAcquire(shared->lock, LW_EXCLUSIVE);
	shared->searched_at = searched_at;
	shared->victim_count = Min(list_length(victims), MOST_VICTIMS);
	for (int i = 0; i < shared->victim_count; i++)
	{
		strlcpy(shared->victims[i], strVal(list_nth(victims, i)), KLUSTER_XID_ROOM);
		shared->yields[i] = list_member(yielding, list_nth(victims, i));
	}
	LWLockRelease(shared->lock);
	wake_victims(victims);
}

static bool
is_within(const TimestampTz *shared_time, int milliseconds)
{
	TimestampTz time;

	LWLockAcquire(shared->lock, LW_SHARED);
	time = *shared_time;
	LWLockRelease(shared->lock);
	return !TimestampDifferenceExceeds(time, GetCurrentTimestamp(), milliseconds);
}

bool
kluster_has_somebody_waited(int milliseconds)
{
	return is_within(&shared->waited_at, milliseconds);
}

bool
kluster_has_waited_on_shards(int milliseconds)
{
	return is_within(&shared->on_shards_at, milliseconds);
}

bool
kluster_set_deadlock_worker(bool has_worker)
{
	bool before;

	LWLockAcquire(shared->lock, LW_EXCLUSIVE);
	before = shared->has_worker;
	shared->has_worker = has_worker;
	shared->requested_at = 0;
	LWLockRelease(shared->lock);
	return before;
}
