/*
 * lease.c: the lease of this compute node in shared memory (see lease.h).
 */
#include "postgres.h"

#include "miscadmin.h"
#include "pgstat.h"
#include "port/atomics.h"
#include "storage/shmem.h"
#include "storage/spin.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "base/settings.h"
#include "base/shared_memory.h"
#include "base/wakeup.h"
#include "cluster/lease/lease.h"
#include "cluster/members/members.h"
#include "topology/topology.h"

/* In ms, between two looks of a session that waits for the lease. */
#define LOOK_MILLISECONDS 5

typedef struct Lease
{
	uint64 term;
	int64 end; /* by kluster_lease_clock(); 0: this term has had no lease yet */
} Lease;

typedef struct Shared
{
	pg_atomic_uint64 token;
	slock_t mutex;
	Lease lease;
} Shared;

int kluster_lease_seconds = 15;

static Shared *shared = NULL;

static void
begin(void)
{
	bool found;

	shared = ShmemInitStruct("kluster lease", sizeof(Shared), &found);
	if (found)
		return;
	/* Rows from before a restart may still exist. */
	pg_atomic_init_u64(&shared->token, (uint64) GetCurrentTimestamp());
	SpinLockInit(&shared->mutex);
	shared->lease = (Lease){.term = 1};
}

void
kluster_lease_init(void)
{
	DefineCustomIntVariable("kluster.advisory_lock_lease",
							"Time that advisory locks are kept without contact to the metadata server.", NULL,
							&kluster_lease_seconds, 15, 2, 3600, PGC_SIGHUP, GUC_UNIT_S, NULL, NULL, NULL);
	kluster_share(sizeof(Shared), NULL, begin);
}

int64
kluster_lease_clock(void)
{
	return kluster_clock() / KLUSTER_MILLISECOND;
}

uint64
kluster_new_token(void)
{
	return pg_atomic_add_fetch_u64(&shared->token, 1);
}

static Lease
current_lease(void)
{
	Lease lease;

	SpinLockAcquire(&shared->mutex);
	lease = shared->lease;
	SpinLockRelease(&shared->mutex);
	return lease;
}

int64
kluster_lease_left(void)
{
	int64 left = current_lease().end - kluster_lease_clock();

	return Max(left, 0);
}

uint64
kluster_lease_term(void)
{
	return current_lease().term;
}

bool
kluster_needs_no_lease(void)
{
	const KlusterTopology *topology = kluster_is_alone() ? NULL : kluster_topology_if_set();

	return topology == NULL || topology->metadata_host == NULL;
}

uint64
kluster_await_lease(void)
{
	int64 until = kluster_lease_clock() + Max(kluster_failover_timeout, 1) * 1000L;
	Lease lease = current_lease();

	if (lease.end <= kluster_lease_clock())
		kluster_wake(KLUSTER_ON_MESSENGER);
	for (; lease.end <= kluster_lease_clock(); lease = current_lease())
	{
		if (kluster_needs_no_lease())
			return 0;
		if (kluster_lease_clock() >= until)
			ereport(ERROR,
					(errcode(ERRCODE_CONNECTION_FAILURE),
					 errmsg("this compute node has no contact to the metadata server"),
					 errdetail("Advisory locks and NOTIFY need it in a cluster with several compute nodes."),
					 errhint(
						 "Try again, or connect to another compute node. The server's log has the cause.")));
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, LOOK_MILLISECONDS,
						 PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
	return lease.term;
}

bool
kluster_is_term_over(uint64 term)
{
	Lease lease = current_lease();

	return lease.term != term || (lease.end != 0 && lease.end <= kluster_lease_clock());
}

static void
set_lease(uint64 term, int64 end)
{
	SpinLockAcquire(&shared->mutex);
	shared->lease = (Lease){term, end};
	SpinLockRelease(&shared->mutex);
}

void
kluster_extend_lease(int64 sent_at, int seconds)
{
	set_lease(kluster_lease_term(), sent_at + seconds * 1000L);
}

void
kluster_end_term(void)
{
	set_lease(kluster_lease_term() + 1, 0);
}

void
kluster_waive_lease(void)
{
	set_lease(kluster_lease_term(), 0);
}
