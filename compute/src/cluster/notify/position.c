/*
 * position.c: the state of notifications in shared memory (see position.h).
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"
#include "pgstat.h"
#include "port/atomics.h"
#include "storage/condition_variable.h"
#include "storage/ipc.h"
#include "storage/shmem.h"

#include "base/shared_memory.h"
#include "base/wakeup.h"
#include "cluster/lease/lease.h"
#include "cluster/notify/position.h"

typedef struct Shared
{
	pg_atomic_uint64 delivered;
	pg_atomic_uint64 requests;
	pg_atomic_uint64 answered;
	ConditionVariable changed;
} Shared;

typedef struct Session
{
	volatile uint64 token;
	volatile bool listens;
} Session;

static Shared *shared = NULL;
static Session *sessions = NULL;

static void
begin(void)
{
	bool found;

	shared = ShmemInitStruct("kluster notifications", sizeof(Shared), &found);
	if (found)
		return;
	pg_atomic_init_u64(&shared->delivered, 0);
	pg_atomic_init_u64(&shared->requests, 0);
	pg_atomic_init_u64(&shared->answered, 0);
	ConditionVariableInit(&shared->changed);
}

void
kluster_position_init(void)
{
	kluster_share(sizeof(Shared), NULL, begin);
	kluster_share_slots("kluster listeners", sizeof(Session), (void **) &sessions);
}

uint64
kluster_delivered_position(void)
{
	pg_memory_barrier();
	return pg_atomic_read_u64(&shared->delivered);
}

void
kluster_pass_position(uint64 position)
{
	uint64 before = position - 1;

	(void) pg_atomic_compare_exchange_u64(&shared->delivered, &before, position);
	ConditionVariableBroadcast(&shared->changed);
}

void
kluster_jump_to_position(uint64 position)
{
	(void) pg_atomic_exchange_u64(&shared->delivered, position);
	ConditionVariableBroadcast(&shared->changed);
}

static void
await_value(pg_atomic_uint64 *counter, uint64 wanted, int milliseconds)
{
	int64 until = kluster_lease_clock() + milliseconds;

	if (pg_atomic_read_u64(counter) >= wanted)
		return;
	kluster_wake(KLUSTER_ON_MESSENGER);
	ConditionVariablePrepareToSleep(&shared->changed);
	for (int64 left = milliseconds; left > 0 && pg_atomic_read_u64(counter) < wanted;
		 left = until - kluster_lease_clock())
		(void) ConditionVariableTimedSleep(&shared->changed, (long) left, PG_WAIT_EXTENSION);
	ConditionVariableCancelSleep();
}

bool
kluster_await_turn(uint64 position, int milliseconds)
{
	HOLD_INTERRUPTS();
	await_value(&shared->delivered, position - 1, milliseconds);
	RESUME_INTERRUPTS();
	return kluster_delivered_position() == position - 1;
}

void
kluster_await_delivery(int milliseconds)
{
	await_value(&shared->answered, pg_atomic_add_fetch_u64(&shared->requests, 1), milliseconds);
}

uint64
kluster_delivery_requests(void)
{
	return pg_atomic_fetch_add_u64(&shared->requests, 0);
}

void
kluster_answer_delivery_requests(uint64 requests)
{
	if (pg_atomic_exchange_u64(&shared->answered, requests) != requests)
		ConditionVariableBroadcast(&shared->changed);
}

void
kluster_show_sender(uint64 token)
{
	Session *own = &sessions[kluster_own_slot()];
	bool had_row = own->token != 0;

	own->token = token;
	pg_memory_barrier();
	if (had_row)
		kluster_wake(KLUSTER_ON_MESSENGER);
}

bool
kluster_has_sender(uint64 token)
{
	pg_memory_barrier();
	for (int i = 0; i < MaxBackends; i++)
		if (sessions[i].token == token)
			return true;
	return false;
}

static void
leave(int code, Datum argument)
{
	sessions[kluster_own_slot()].listens = false;
}

void
kluster_show_listener(bool listens)
{
	static bool will_leave = false;

	if (!will_leave)
		on_shmem_exit(leave, (Datum) 0);
	will_leave = true;
	sessions[kluster_own_slot()].listens = listens;
	pg_memory_barrier();
}

bool
kluster_is_listener(void)
{
	return sessions[kluster_own_slot()].listens;
}

bool
kluster_has_listeners(void)
{
	pg_memory_barrier();
	for (int i = 0; i < MaxBackends; i++)
		if (sessions[i].listens)
			return true;
	return false;
}

void
kluster_end_listeners(void)
{
	for (int i = 0; i < MaxBackends; i++)
	{
		int pid = kluster_pid_of_slot(i);

		if (pid == 0 || !sessions[i].listens)
			continue;
		ereport(LOG,
				(errmsg("terminating process %d because it has missed notifications", pid),
				 errdetail("This compute node has had no contact to the metadata server for too long.")));
		(void) kill(pid, SIGTERM);
	}
}
