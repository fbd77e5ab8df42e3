/*
 * advisory_holders.c: the sessions with advisory locks, in shared memory.
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"
#include "port/atomics.h"
#include "storage/ipc.h"

#include "base/shared_memory.h"
#include "base/wakeup.h"
#include "cluster/advisory/advisory_holders.h"
#include "cluster/lease/lease.h"

/* In ms. Without the metadata server a session ends all the same. */
#define LONGEST_WAIT_FOR_SWEEP 2000

typedef struct Holder
{
	volatile uint64 term; /* 0: the process has no lock */
	volatile bool has_unclaimed;

	/* Requests for a sweep, which stay after the end of the process. The messenger writes the last two. */
	volatile uint32 asked;
	volatile uint32 begun;
	volatile uint32 swept;
} Holder;

static Holder *holders = NULL;

void
kluster_advisory_holders_init(void)
{
	kluster_share_slots("kluster advisory locks", sizeof(Holder), (void **) &holders);
}

/*
 * PostgreSQL has released the locks by now. A client that waits until its connection is closed must find them free on
 * the other compute nodes too.
 */
static void
leave(int code, Datum argument)
{
	const Holder *own = &holders[kluster_own_slot()];
	int64 until = kluster_lease_clock() + LONGEST_WAIT_FOR_SWEEP;

	if (own->term != 0)
	{
		kluster_show_holder(0);
		kluster_ask_for_sweep();
	}
	while (own->swept != own->asked && kluster_lease_left() > 0 && kluster_lease_clock() < until)
		pg_usleep(1000L);
}

void
kluster_show_holder(uint64 term)
{
	static bool will_leave = false;
	Holder *own = &holders[kluster_own_slot()];

	if (!will_leave && term != 0)
	{
		on_shmem_exit(leave, (Datum) 0);
		will_leave = true;
	}
	own->term = term;
	own->has_unclaimed = own->has_unclaimed && term != 0;
	pg_memory_barrier();
}

void
kluster_show_unclaimed_locks(void)
{
	holders[kluster_own_slot()].has_unclaimed = true;
	pg_memory_barrier();
}

void
kluster_ask_for_sweep(void)
{
	holders[kluster_own_slot()].asked++;
	kluster_wake(KLUSTER_ON_MESSENGER);
}

bool
kluster_is_sweep_asked_for(void)
{
	for (int i = 0; i < MaxBackends; i++)
		if (holders[i].swept != holders[i].asked)
			return true;
	return false;
}

void
kluster_note_sweep_begun(void)
{
	for (int i = 0; i < MaxBackends; i++)
		holders[i].begun = holders[i].asked;
	pg_memory_barrier();
}

void
kluster_note_sweep_done(void)
{
	for (int i = 0; i < MaxBackends; i++)
		holders[i].swept = holders[i].begun;
}

List *
kluster_unclaimed_holders(void)
{
	List *pids = NIL;

	pg_memory_barrier();
	for (int i = 0; i < MaxBackends; i++)
	{
		int pid = kluster_pid_of_slot(i);

		if (pid != 0 && holders[i].has_unclaimed)
			pids = lappend_int(pids, pid);
	}
	return pids;
}

void
kluster_note_published(List *pids)
{
	for (int i = 0; i < MaxBackends; i++)
		if (list_member_int(pids, kluster_pid_of_slot(i)))
			holders[i].has_unclaimed = false;
}

bool
kluster_are_advisory_locks_published(void)
{
	if (kluster_lease_left() > 0 && kluster_unclaimed_holders() == NIL)
		return true;
	kluster_wake(KLUSTER_ON_MESSENGER);
	return false;
}

static void
end_holder(int pid)
{
	ereport(LOG, (errmsg("terminating process %d because its advisory locks are lost", pid),
				  errdetail("This compute node has had no contact to the metadata server for too long.")));
	(void) kill(pid, SIGTERM);
}

bool
kluster_end_unclaimed_holders(void)
{
	List *pids = kluster_unclaimed_holders();
	ListCell *cell;

	foreach(cell, pids)
		end_holder(lfirst_int(cell));
	return pids == NIL;
}

bool
kluster_has_advisory_holders(void)
{
	for (int i = 0; i < MaxBackends; i++)
		if (holders[i].term != 0)
			return true;
	return false;
}

void
kluster_end_advisory_holders(void)
{
	pg_memory_barrier();
	for (int i = 0; i < MaxBackends; i++)
	{
		int pid = kluster_pid_of_slot(i);
		uint64 term = holders[i].term;

		if (pid != 0 && term != 0 && kluster_is_term_over(term))
			end_holder(pid);
	}
}
