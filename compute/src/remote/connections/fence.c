/*
 * fence.c: keeps a compute node away from the shards until it is in step (see fence.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "port/atomics.h"
#include "storage/ipc.h"
#include "storage/shmem.h"
#include "utils/timestamp.h"

#include "base/settings.h"
#include "base/shared_memory.h"
#include "base/wait_note.h"
#include "base/wakeup.h"
#include "remote/connections/fence.h"
#include "topology/closure.h"
#include "topology/freshness.h"
#include "topology/topology.h"

#define FENCES "kunlun_sysdb.kluster_fences"

/* How the names of the user locks of a connection begin. The second has the compute node, the pid and its mark (wait_note.h). */
#define NODE_MARK "kluster node %u"
#define PROCESS_MARK "kluster process %u %d %u"

/* In ms, between checks while a session waits. */
#define PAUSE_MILLISECONDS 5

/* In ms; a node needs this time to catch up even if sessions do not wait for failovers. */
#define LEAST_MILLISECONDS 5000

/* The others go on without a node after five seconds of silence. Its last sign of life may be a second older than its last round. */
#define MEMBER_WITHIN (3 * KLUSTER_SECOND)

typedef struct Shared
{
	pg_atomic_uint64 requests;
	pg_atomic_uint64 served; /* requests; 0: never in step since the start */
	pg_atomic_uint64 met;	 /* fences */
	pg_atomic_uint64 cleared;
	volatile bool is_cut_off;

} Shared;

bool kluster_ignores_fence = false;

static Shared *shared = NULL;

static void
begin(void)
{
	bool found;

	shared = ShmemInitStruct("kluster fence", sizeof(Shared), &found);
	if (found)
		return;
	memset(shared, 0, sizeof(Shared));
	pg_atomic_init_u64(&shared->requests, 1);
	pg_atomic_init_u64(&shared->served, 0);
	pg_atomic_init_u64(&shared->met, 0);
	pg_atomic_init_u64(&shared->cleared, 0);
}

void
kluster_fence_init(void)
{
	kluster_share(sizeof(Shared), NULL, begin);
}

char *
kluster_session_mark(uint32 comp_id, const char *session)
{
	return psprintf("CONCAT('" NODE_MARK " session ', %s)", comp_id, session);
}

char *
kluster_fence_text(uint32 comp_id, uint64 fence)
{
	return psprintf("CREATE TABLE IF NOT EXISTS " FENCES
					" (comp_id int unsigned NOT NULL PRIMARY KEY, fence bigint unsigned NOT NULL);"
					" INSERT INTO " FENCES " VALUES (%u, " UINT64_FORMAT
					") ON DUPLICATE KEY UPDATE fence = GREATEST(fence, " UINT64_FORMAT ")",
					comp_id, fence, fence);
}

static bool
leads_to_shard(const KlusterConnection *connection)
{
	return kluster_serves_client(connection) || connection->key.purpose == KLUSTER_DDL;
}

char *
kluster_greeting_text(const KlusterConnection *connection)
{
	uint32 own = kluster_topology()->comp_id;
	char *mark = psprintf("DO GET_LOCK(%s, 0)", kluster_session_mark(own, "CONNECTION_ID()"));

	if (!leads_to_shard(connection))
		return mark;
	return psprintf("%s, GET_LOCK(CONCAT('" PROCESS_MARK " ', CONNECTION_ID()), 0); SELECT fence FROM " FENCES
					" WHERE comp_id = %u",
					mark, own, MyProcPid, kluster_own_mark(), own);
}

bool
kluster_read_mark(const char *lock, uint32 *comp_id, int *pid, uint32 *process_mark)
{
	return sscanf(lock, PROCESS_MARK, comp_id, pid, process_mark) == 3 ||
		   sscanf(lock, NODE_MARK, comp_id) == 1;
}

bool
kluster_is_in_step(void)
{
	return pg_atomic_read_u64(&shared->served) == pg_atomic_read_u64(&shared->requests);
}

bool
kluster_knows_definitions(void)
{
	return kluster_is_in_step() && (kluster_topology()->metadata_host == NULL ||
									kluster_clock() - kluster_member_at() < MEMBER_WITHIN);
}

void
kluster_fall_behind(void)
{
	(void) pg_atomic_fetch_add_u64(&shared->requests, 1);
	kluster_wake(KLUSTER_ON_LOCKERS);
}

static void
raise_to(pg_atomic_uint64 *number, uint64 value)
{
	uint64 before = pg_atomic_read_u64(number);

	while (before < value && !pg_atomic_compare_exchange_u64(number, &before, value))
		;
}

static bool
is_fenced(const KlusterConnection *connection)
{
	return connection->fence > pg_atomic_read_u64(&shared->cleared);
}

/* The only compute node lets its superusers work if it starts while the metadata server is down. */
static bool
needs_nobody(void)
{
	const KlusterTopology *topology = kluster_topology();

	return topology->metadata_host == NULL ||
		   (shared->is_cut_off && topology->comp_count <= 1 && pg_atomic_read_u64(&shared->served) == 0);
}

static void
refuse(void)
{
	ereport(ERROR, (errcode(ERRCODE_CANNOT_CONNECT_NOW),
					errmsg("this compute node cannot use tables until it has caught up with the cluster"),
					shared->is_cut_off
						? errdetail("It cannot reach the metadata server.")
						: errdetail("It lacks DDL or locks of other sessions. See kluster.ddl_failure()."),
					errhint("Try again later, or connect to another compute node.")));
}

void
kluster_pass_fence(const KlusterConnection *connection)
{
	TimestampTz since;

	/* It is no member of the cluster, so nothing that the trial of a snapshot calls may change rows. */
	if (unlikely(!IsUnderPostmaster) && kluster_serves_client(connection))
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("a server in single-user mode cannot use tables on shards")));
	/* The background workers are those who catch up. */
	if (!leads_to_shard(connection) || MyProcPort == NULL || kluster_ignores_fence)
		return;
	if (IsTransactionState() && INTERRUPTS_CAN_BE_PROCESSED())
		kluster_require_readable();
	if (likely(kluster_is_in_step() && !is_fenced(connection)))
		return;
	if (is_fenced(connection))
	{
		raise_to(&shared->met, connection->fence);
		kluster_fall_behind();
	}
	/* An ending transaction cannot wait. Others undo its DDL if they have gone on without this node. */
	if (!IsTransactionState() || !INTERRUPTS_CAN_BE_PROCESSED())
	{
		if (connection->key.purpose == KLUSTER_DDL && is_fenced(connection))
			refuse();
		return;
	}
	since = GetCurrentTimestamp();
	while ((!kluster_is_in_step() || is_fenced(connection)) && !needs_nobody())
	{
		if (TimestampDifferenceExceeds(since, GetCurrentTimestamp(),
									   Max(kluster_failover_timeout * 1000, LEAST_MILLISECONDS)))
			refuse();
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, PAUSE_MILLISECONDS,
						 PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
}

KlusterArrears
kluster_arrears(void)
{
	KlusterArrears arrears = {.requests = pg_atomic_read_u64(&shared->requests)};

	/* A session raises the fence before it makes its request. */
	pg_read_barrier();
	arrears.fence = pg_atomic_read_u64(&shared->met);
	return arrears;
}

void
kluster_note_caught_up(KlusterArrears arrears)
{
	/* It may have missed locks, under which DDL was done and undone. */
	if (!kluster_is_in_step())
		kluster_note_definitions();
	raise_to(&shared->cleared, arrears.fence);
	raise_to(&shared->served, arrears.requests);
}

void
kluster_note_contact(bool has_contact)
{
	shared->is_cut_off = !has_contact;
}
