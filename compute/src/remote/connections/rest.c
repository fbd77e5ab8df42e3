/*
 * rest.c: counts and closes the connections of sessions to the metadata server (see rest.h).
 */
#include "postgres.h"

#include <sys/socket.h>

#include "miscadmin.h"
#include "port/atomics.h"
#include "storage/ipc.h"
#include "storage/shmem.h"

#include "base/assertion.h"
#include "base/clock.h"
#include "base/shared_memory.h"
#include "remote/connections/rest.h"

#define FIRST_REST KLUSTER_SECOND
#define MOST_DOUBLINGS 4

/* With more connections than these, a rest is short ... */
#define MANY ((uint32) Max(MaxConnections / 4, 32))
#define SHORT_REST (250 * KLUSTER_MILLISECOND)

/* ... and with more than these there is none. The account's limit is twice the sessions (src/base/core/limits.ts). */
#define TOO_MANY ((uint32) MaxConnections * 3 / 2)

enum
{
	UNCOUNTED,
	IN_USE,
	RESTING,
	SHUT /* by the timer, and no longer counted */
};

static pg_atomic_uint32 *open_count = NULL;
static KlusterRest *volatile rests = NULL;

/* PostgreSQL's own timeouts end with each error, also with one after which no hook runs. */
static timer_t timer;
static volatile int64 timer_at = 0; /* 0: it is not set */

static void
begin(void)
{
	bool found;

	open_count = ShmemInitStruct("kluster metadata connections", sizeof(*open_count), &found);
	if (!found)
		pg_atomic_init_u32(open_count, 0);
}

void
kluster_rest_init(void)
{
	kluster_share(sizeof(*open_count), NULL, begin);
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
	for (KlusterRest *rest = rests; rest != NULL; rest = rest->next)
	{
		if (rest->state != RESTING)
			continue;
		if (rest->rests_until > kluster_clock())
		{
			set_timer(rest->rests_until);
			continue;
		}
		(void) shutdown(rest->socket, SHUT_RDWR);
		rest->state = SHUT;
		(void) pg_atomic_fetch_sub_u32(open_count, 1);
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

/* The abort of the last transaction may have opened a connection after all were closed. */
static void
uncount_all(int code, Datum argument)
{
	for (KlusterRest *rest = rests; rest != NULL; rest = rest->next)
		kluster_note_closing(rest);
}

void
kluster_note_opening(KlusterRest *rest)
{
	KLUSTER_ASSERT(rest->state == UNCOUNTED);
	if (MyProcPort == NULL)
		return;
	(void) pg_atomic_fetch_add_u32(open_count, 1);
	rest->state = IN_USE;
	if (rest->is_listed)
		return;
	if (rests == NULL)
		on_shmem_exit(uncount_all, (Datum) 0);
	rest->is_listed = true;
	rest->next = rests;
	pg_compiler_barrier();
	rests = rest;
}

bool
kluster_begin_rest(KlusterRest *rest, pgsocket socket)
{
	uint32 count = pg_atomic_read_u32(open_count);

	if (rest->state != IN_USE)
		return true;
	if (socket < 0 || count > TOO_MANY || !has_timer())
		return false;
	rest->socket = socket;
	rest->rests_until = kluster_clock() + (count > MANY ? SHORT_REST : FIRST_REST << rest->doublings);
	rest->state = RESTING;
	set_timer(rest->rests_until);
	return true;
}

bool
kluster_end_rest(KlusterRest *rest)
{
	sig_atomic_t state = RESTING;

	/* In one step, because the timer can fire at any time. */
	if (likely(rest->state == UNCOUNTED) ||
		__atomic_compare_exchange_n(&rest->state, &state, IN_USE, false, __ATOMIC_SEQ_CST,
									__ATOMIC_SEQ_CST) ||
		state != SHUT)
		return true;
	rest->doublings = kluster_clock() - rest->rests_until < (FIRST_REST << MOST_DOUBLINGS)
						  ? Min(rest->doublings + 1, MOST_DOUBLINGS)
						  : 0;
	rest->state = UNCOUNTED;
	return false;
}

void
kluster_note_closing(KlusterRest *rest)
{
	if (!kluster_end_rest(rest) || rest->state == UNCOUNTED)
		return;
	rest->state = UNCOUNTED;
	(void) pg_atomic_fetch_sub_u32(open_count, 1);
}
