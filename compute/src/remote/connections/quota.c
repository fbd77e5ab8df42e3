/*
 * quota.c: counts and closes the connections of sessions to the metadata server (see quota.h).
 */
#include "postgres.h"

#include <sys/socket.h>

#include "miscadmin.h"
#include "pgstat.h"
#include "port/atomics.h"
#include "storage/condition_variable.h"
#include "storage/ipc.h"
#include "storage/shmem.h"

#include "base/assertion.h"
#include "base/clock.h"
#include "base/shared_memory.h"
#include "remote/connections/quota.h"

/* The manager computes the same (src/base/core/limits.ts). */
#define QUOTA ((uint32) Max(MaxConnections / 4, 32))

/* With more connections than these, none begins to rest. */
#define CROWD (QUOTA * 3 / 4)

#define SHORTEST_REST KLUSTER_SECOND
#define MOST_DOUBLINGS 4

/* In ms; the timer cannot wake those that wait. */
#define LOOK_MILLISECONDS 50

enum
{
	UNCOUNTED,
	IN_USE,
	RESTING,
	SHUT /* by the timer, which has returned the share */
};

typedef struct Shared
{
	pg_atomic_uint32 taken;
	ConditionVariable returned;
} Shared;

static Shared *shared = NULL;
static KlusterShare *volatile shares = NULL;

/* PostgreSQL's own timeouts end with each error, also with one after which no hook runs. */
static timer_t timer;
static volatile int64 timer_at = 0; /* 0: it is not set */

static void
begin(void)
{
	bool found;

	shared = ShmemInitStruct("kluster metadata quota", sizeof(Shared), &found);
	if (found)
		return;
	pg_atomic_init_u32(&shared->taken, 0);
	ConditionVariableInit(&shared->returned);
}

void
kluster_quota_init(void)
{
	kluster_share(sizeof(Shared), NULL, begin);
}

static void
set_timer(int64 at)
{
	struct itimerspec setting = {.it_value = {at / KLUSTER_SECOND, at % KLUSTER_SECOND * 1000}};

	if (timer_at != 0 && timer_at <= at)
		return;
	timer_at = at;
	(void) timer_settime(timer, TIMER_ABSTIME, &setting, NULL);
}

/* A signal handler, because an idle session runs no other code. The client library must not be called here. */
static void
shut_rested(int signal)
{
	int saved = errno;

	timer_at = 0;
	for (KlusterShare *share = shares; share != NULL; share = share->next)
	{
		if (share->state != RESTING)
			continue;
		if (share->rests_until > kluster_clock())
		{
			set_timer(share->rests_until);
			continue;
		}
		(void) shutdown(share->socket, SHUT_RDWR);
		share->state = SHUT;
		(void) pg_atomic_fetch_sub_u32(&shared->taken, 1);
	}
	errno = saved;
}

static bool
has_timer(void)
{
	static bool is_made = false;
	struct sigaction action = {.sa_handler = shut_rested, .sa_flags = SA_RESTART};
	struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = KLUSTER_REST_SIGNAL};

	is_made = is_made || (sigaction(KLUSTER_REST_SIGNAL, &action, NULL) == 0 &&
						  timer_create(CLOCK_BOOTTIME, &event, &timer) == 0);
	return is_made;
}

/* A session that waited for its second connection could be in a deadlock with others that do. */
static bool
try_to_take(void)
{
	uint32 limit = QUOTA;
	uint32 taken = pg_atomic_read_u32(&shared->taken);

	for (const KlusterShare *share = shares; share != NULL; share = share->next)
		if (share->state == IN_USE)
			limit = PG_UINT32_MAX;
	while (taken < limit)
		if (pg_atomic_compare_exchange_u32(&shared->taken, &taken, taken + 1))
			return true;
	return false;
}

/* The abort of the last transaction may have opened a connection after all were closed. */
static void
return_all(int code, Datum argument)
{
	for (KlusterShare *share = shares; share != NULL; share = share->next)
		kluster_return_share(share);
}

void
kluster_take_share(KlusterShare *share, long patience)
{
	int64 begun = kluster_clock();
	bool is_taken;

	KLUSTER_ASSERT(share->state == UNCOUNTED);
	if (MyProcPort == NULL)
		return;
	while (!(is_taken = try_to_take()) && kluster_age(begun) < patience)
		(void) ConditionVariableTimedSleep(&shared->returned, LOOK_MILLISECONDS, PG_WAIT_EXTENSION);
	ConditionVariableCancelSleep();
	if (!is_taken)
		ereport(ERROR,
				(errcode(ERRCODE_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION),
				 errmsg("all %u connections of this compute node to the metadata server are in use", QUOTA),
				 errdetail("The metadata server is slow, or many sessions wait there."),
				 errhint("Try again. The limit is a quarter of max_connections.")));
	share->state = IN_USE;
	if (share->is_listed)
		return;
	if (shares == NULL)
		on_shmem_exit(return_all, (Datum) 0);
	share->is_listed = true;
	share->next = shares;
	pg_compiler_barrier();
	shares = share;
}

bool
kluster_begin_rest(KlusterShare *share, pgsocket socket)
{
	if (share->state != IN_USE)
		return true;
	if (socket < 0 || pg_atomic_read_u32(&shared->taken) > CROWD || !has_timer())
		return false;
	share->socket = socket;
	share->rests_until = kluster_clock() + (SHORTEST_REST << share->doublings);
	share->state = RESTING;
	set_timer(share->rests_until);
	return true;
}

bool
kluster_end_rest(KlusterShare *share)
{
	sig_atomic_t state = RESTING;

	/* In one step, because the timer can fire at any time. */
	if (likely(share->state == UNCOUNTED) ||
		__atomic_compare_exchange_n(&share->state, &state, IN_USE, false, __ATOMIC_SEQ_CST,
									__ATOMIC_SEQ_CST) ||
		state != SHUT)
		return true;
	share->doublings = kluster_clock() - share->rests_until < (SHORTEST_REST << MOST_DOUBLINGS)
						   ? Min(share->doublings + 1, MOST_DOUBLINGS)
						   : 0;
	share->state = UNCOUNTED;
	return false;
}

void
kluster_return_share(KlusterShare *share)
{
	if (!kluster_end_rest(share) || share->state == UNCOUNTED)
		return;
	share->state = UNCOUNTED;
	(void) pg_atomic_fetch_sub_u32(&shared->taken, 1);
	ConditionVariableSignal(&shared->returned);
}
