/*
 * drain.c: lets applications leave this compute node, and says whether it would serve one (see drain.h).
 */
#include "postgres.h"

/* The headers of GSS may be missing; the structures are the same without it. */
#undef ENABLE_GSS

#include <poll.h>
#include <signal.h>
#include <sys/socket.h>

#include "libpq/libpq.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "port/atomics.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/shmem.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "base/shared_memory.h"
#include "base/wakeup.h"
#include "definitions/log/ddl_failure.h"
#include "definitions/log/ddl_shared.h"
#include "definitions/sequences/sequence_block.h"
#include "drain.h"
#include "remote/connections/fence.h"
#include "topology/topology.h"

/* Both in ms. */
#define NEXT_MESSAGE_WAIT 200
#define CLOSE_WAIT 400

/* In ms; longer than the time between two checks of the manager. */
#define CUT_OFF_TIME 90000

typedef enum Stage
{
	OFF,
	ANNOUNCE,
	DISMISS
} Stage;

static const struct config_enum_entry stages[] = {{"off", OFF, false},
												  {"announce", ANNOUNCE, false},
												  {"dismiss", DISMISS, false},
												  {NULL, 0, false}};

typedef enum Reach
{
	UNKNOWN_REACH,
	ALL_SHARDS,
	NOT_ALL_SHARDS
} Reach;

static const struct config_enum_entry reaches[] = {{"unknown", UNKNOWN_REACH, false},
												   {"all", ALL_SHARDS, false},
												   {"not_all", NOT_ALL_SHARDS, false},
												   {NULL, 0, false}};

/* The stage in the lower half, and the process that has set it in the upper one. */
static pg_atomic_uint64 *order = NULL;

/* The time until which this node counts as cut off from a shard. */
static pg_atomic_uint64 *cut_off_until = NULL;

/* For each slot the process of an application's session, or 0. */
static volatile pid_t *sessions = NULL;

static int own_stage = OFF;
static int own_verdict = UNKNOWN_REACH;
static char *unused_health = NULL;

static const PQcommMethods *next_methods = NULL;
static PQcommMethods methods;

/* The last answer to the client was a ReadyForQuery outside of a transaction. */
static volatile sig_atomic_t has_answered_all = false;

static volatile sig_atomic_t is_dismissed = false;

static Stage
stage(void)
{
	return (Stage) (uint32) pg_atomic_read_u64(order);
}

bool
kluster_dismisses(void)
{
	return stage() == DISMISS;
}

static void
dismiss(void)
{
	is_dismissed = true;
	die(SIGTERM);
}

/* A shutdown ends sessions with the same code and text, but also in the middle of a statement. */
void
kluster_explain_dismissal(ErrorData *message)
{
	if (is_dismissed && message->sqlerrcode == ERRCODE_ADMIN_SHUTDOWN && message->detail == NULL)
		message->detail =
			MemoryContextStrdup(message->assoc_context, "The session has ended between two transactions.");
}

/*
 * PostgreSQL checks for interrupts between reading a message and running it. So a session that still reads the first message of a
 * transaction runs nothing of it.
 */
static void
end_if_idle(int signal_number)
{
	if (has_answered_all && pq_is_reading_msg() && stage() == DISMISS)
		dismiss();
}

static void
end_after_answer(void)
{
	/* A process that has to end does not wait for a slow client. */
	(void) pq_flush();

	/* libpq takes an error that comes before its next statement for a notice, and then reports only a lost connection. */
	(void) WaitLatchOrSocket(NULL, WL_SOCKET_READABLE | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, MyProcPort->sock,
							 NEXT_MESSAGE_WAIT, PG_WAIT_EXTENSION);
	dismiss();
}

/* The end of a transaction is too early: its statement, its query string or its pipeline may go on, and is not confirmed yet. */
static int
put_message(char type, const char *content, size_t length)
{
	bool is_last = type == 'Z' && content[0] == 'I';
	int result;

	/* Notifications, notices and parameters also go to idle clients. */
	if (type != 'A' && type != 'N' && type != 'S')
		has_answered_all = is_last;
	result = next_methods->putmessage(type, content, length);
	if (is_last && unlikely(stage() == DISMISS))
		end_after_answer();
	return result;
}

/*
 * Data that arrive at a closed socket reset the connection. A load balancer then drops the error, and the client cannot know that its
 * statement has not run. So the client gets some time to close first.
 */
static void
await_close(void)
{
	TimestampTz since = GetCurrentTimestamp();
	struct pollfd client = {.fd = MyProcPort->sock, .events = POLLIN};
	char unread[8192];

	(void) shutdown(client.fd, SHUT_WR);
	while (!TimestampDifferenceExceeds(since, GetCurrentTimestamp(), CLOSE_WAIT))
		if (poll(&client, 1, CLOSE_WAIT / 4) > 0 &&
			recv(client.fd, unread, sizeof(unread), MSG_DONTWAIT) <= 0)
			return;
}

static void
leave(int code, Datum argument)
{
	if (stage() == DISMISS)
		await_close();
	sessions[kluster_own_slot()] = 0;
}

void
kluster_admit_unless_drained(void)
{
	/* PostgreSQL ignores this signal in sessions. */
	pqsignal(SIGUSR2, end_if_idle);
	on_shmem_exit(leave, 0);
	sessions[kluster_own_slot()] = MyProcPid;

	/* Either this session sees the stage, or the manager sees this session. */
	pg_memory_barrier();
	if (stage() == DISMISS)
		ereport(FATAL, (errcode(ERRCODE_CANNOT_CONNECT_NOW), errmsg("this compute node is about to stop"),
						errhint("Connect to another compute node, or try again later.")));
	next_methods = PqCommMethods;
	methods = *next_methods;
	methods.putmessage = put_message;
	PqCommMethods = &methods;
}

static void
withdraw_order(int code, Datum argument)
{
	uint64 present = pg_atomic_read_u64(order);

	if (present >> 32 == (uint64) MyProcPid)
		(void) pg_atomic_compare_exchange_u64(order, &present, 0);
}

/* A stored value would drain the node with each start or login. */
static bool
check_unstored(int *value, void **extra, GucSource source)
{
	if (*value == 0 || source == PGC_S_SESSION)
		return true;
	GUC_check_errdetail("Only SET can change this parameter.");
	return false;
}

/* A session can miss the signal while it is about to read, so the manager repeats `dismiss` until all have ended. */
static void
assign_stage(int value, void *extra)
{
	static bool has_ordered = false;

	if (MyProcPort == NULL || (value == OFF && !has_ordered))
		return;
	if (!has_ordered)
		on_shmem_exit(withdraw_order, 0);
	has_ordered = true;
	if (value == OFF)
	{
		withdraw_order(0, 0);
		return;
	}
	/* This is a full memory barrier. */
	(void) pg_atomic_exchange_u64(order, (uint64) MyProcPid << 32 | (uint64) value);
	if (value != DISMISS)
		return;
	if (kluster_holds_values())
		kluster_wake(KLUSTER_ON_LOCKERS);
	for (int slot = 0; slot < MaxBackends; slot++)
	{
		pid_t pid = sessions[slot];

		if (pid != 0)
			(void) kill(pid, SIGUSR2);
	}
}

static void
assign_reach(int value, void *extra)
{
	if (MyProcPort == NULL || value == UNKNOWN_REACH)
		return;
	pg_atomic_write_u64(cut_off_until,
						value == ALL_SHARDS
							? 0
							: TimestampTzPlusMilliseconds(GetCurrentTimestamp(), CUT_OFF_TIME));
}

static bool
is_drained(void)
{
	for (int slot = 0; slot < MaxBackends; slot++)
		if (sessions[slot] != 0)
			return false;
	/* Without the metadata server it can give nothing back. */
	return !kluster_holds_values() || !kluster_knows_definitions();
}

static const char *
show_health(void)
{
	const KlusterTopology *topology;

	if (!IsUnderPostmaster)
		return "closed";
	if (stage() != OFF)
		return stage() == DISMISS && is_drained() ? "drained" : "draining";
	topology = kluster_topology_if_set();
	if (topology == NULL || topology->refuses == KLUSTER_NO_QUERIES)
		return "closed";
	if (GetCurrentTimestamp() < (TimestampTz) pg_atomic_read_u64(cut_off_until))
		return "cut_off";
	if (topology->metadata_host == NULL)
		return "serving";
	if (kluster_ddl_has_given_up())
		return "failed";
	if (!kluster_ddl_progress().following || !kluster_is_in_step())
		return "behind";
	/* A node that is cut off does not learn that the others have fenced it. */
	return topology->comp_count <= 1 || kluster_knows_definitions() ? "serving" : "behind";
}

static void
begin(void)
{
	bool found;

	order = ShmemInitStruct("kluster drain", 2 * sizeof(pg_atomic_uint64), &found);
	cut_off_until = order + 1;
	if (found)
		return;
	pg_atomic_init_u64(order, 0);
	pg_atomic_init_u64(cut_off_until, 0);
}

void
kluster_drain_init(void)
{
	int hidden = GUC_NO_SHOW_ALL | GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE;

	DefineCustomEnumVariable("kluster.drain",
							 "Lets applications leave this compute node while this session lives.", NULL,
							 &own_stage, OFF, stages, PGC_SUSET, hidden, check_unstored, assign_stage, NULL);
	DefineCustomEnumVariable("kluster.reached_shards", "Tells this compute node what the manager has found.",
							 NULL, &own_verdict, UNKNOWN_REACH, reaches, PGC_SUSET, hidden, check_unstored,
							 assign_reach, NULL);
	DefineCustomStringVariable("kluster.health", "Shows whether this compute node serves applications.", NULL,
							   &unused_health, "", PGC_INTERNAL, hidden, NULL, NULL, show_health);
	kluster_share(2 * sizeof(pg_atomic_uint64), NULL, begin);
	kluster_share_slots("kluster drained sessions", sizeof(pid_t), (void **) &sessions);
}
