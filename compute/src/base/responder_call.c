/*
 * responder_call.c: starts or wakes the responder (see responder_call.h).
 */
#include "postgres.h"

#include "miscadmin.h"
#include "port/atomics.h"
#include "storage/ipc.h"
#include "storage/shmem.h"
#include "utils/timestamp.h"

#include "base/compat.h"
#include "base/responder_call.h"
#include "base/shared_memory.h"
#include "base/worker.h"

/* In ms; a responder that has not started after this time is requested again. */
#define START_MILLISECONDS 1000

typedef struct Shared
{
	pg_atomic_uint32 responder; /* its slot plus 1; 0: none */
	pg_atomic_uint32 is_asked;
	pg_atomic_uint64 requested_at;
} Shared;

static Shared *shared = NULL;

static void
begin(void)
{
	bool found;

	shared = ShmemInitStruct("kluster responder", sizeof(Shared), &found);
	if (found)
		return;
	pg_atomic_init_u32(&shared->responder, 0);
	pg_atomic_init_u32(&shared->is_asked, false);
	pg_atomic_init_u64(&shared->requested_at, 0);
}

void
kluster_responder_call_init(void)
{
	kluster_share(sizeof(Shared), NULL, begin);
}

void
kluster_call_responder(bool is_asked)
{
	KlusterErrand errand = {.function = "kluster_responder_main",
							.what = "responder",
							.database = KLUSTER_HOME_DATABASE};
	uint32 responder = pg_atomic_read_u32(&shared->responder);
	uint64 requested_at = pg_atomic_read_u64(&shared->requested_at);
	TimestampTz now = GetCurrentTimestamp();

	if (is_asked)
		(void) pg_atomic_exchange_u32(&shared->is_asked, true);
	if (responder != 0)
		SetLatch(&ProcGlobal->allProcs[responder - 1].procLatch);
	else if (TimestampDifferenceExceeds((TimestampTz) requested_at, now, START_MILLISECONDS) &&
			 pg_atomic_compare_exchange_u64(&shared->requested_at, &requested_at, (uint64) now))
		(void) kluster_start_worker(&errand);
}

static void
resign(int code, Datum argument)
{
	pg_atomic_write_u32(&shared->responder, 0);
}

bool
kluster_become_responder(void)
{
	uint32 none = 0;

	if (!pg_atomic_compare_exchange_u32(&shared->responder, &none, kluster_own_slot() + 1))
		return false;
	before_shmem_exit(resign, (Datum) 0);
	return true;
}

bool
kluster_is_responder_asked(void)
{
	return pg_atomic_exchange_u32(&shared->is_asked, false);
}
