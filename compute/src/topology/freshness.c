/*
 * freshness.c: the state of the replicas in shared memory (see freshness.h).
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "port/atomics.h"
#include "storage/shmem.h"

#include "base/shared_memory.h"
#include "base/worker.h"
#include "topology/freshness.h"

/* A node keeps its place until the server restarts. One without a place serves no reads. */
#define NODE_PLACES 4096

#define ROLE_PLACES 4096

#define WANTED_FOR (60 * KLUSTER_SECOND)

typedef struct Place
{
	pg_atomic_uint32 node; /* 0: free */
	pg_atomic_uint32 state;
	pg_atomic_uint64 version;
	pg_atomic_uint64 as_of;
	pg_atomic_uint64 answered_at;
	pg_atomic_uint64 reads;

	/* Of the shard whose first node this is. */
	pg_atomic_uint64 wanted_at;
	pg_atomic_uint64 wanted_since;
} Place;

typedef struct Shared
{
	pg_atomic_uint32 has_watcher;
	pg_atomic_uint32 readers;
	pg_atomic_uint64 requested_at; /* of the last attempt to start one */
	pg_atomic_uint64 defined_at;
	pg_atomic_uint64 member_at;
	Place nodes[NODE_PLACES];
	pg_atomic_uint64 written_at[ROLE_PLACES];
} Shared;

static Shared *shared = NULL;

static void
begin_place(Place *place)
{
	pg_atomic_init_u32(&place->node, 0);
	pg_atomic_init_u32(&place->state, KLUSTER_UNMEASURED);
	pg_atomic_init_u64(&place->version, 0);
	pg_atomic_init_u64(&place->as_of, 0);
	pg_atomic_init_u64(&place->answered_at, 0);
	pg_atomic_init_u64(&place->reads, 0);
	pg_atomic_init_u64(&place->wanted_at, 0);
	pg_atomic_init_u64(&place->wanted_since, 0);
}

static void
begin(void)
{
	bool found;

	shared = ShmemInitStruct("kluster freshness", sizeof(Shared), &found);
	if (found)
		return;
	pg_atomic_init_u32(&shared->has_watcher, false);
	pg_atomic_init_u32(&shared->readers, 0);
	pg_atomic_init_u64(&shared->requested_at, 0);
	pg_atomic_init_u64(&shared->defined_at, 0);
	pg_atomic_init_u64(&shared->member_at, 0);
	for (int i = 0; i < NODE_PLACES; i++)
		begin_place(&shared->nodes[i]);
	for (int i = 0; i < ROLE_PLACES; i++)
		pg_atomic_init_u64(&shared->written_at[i], 0);
}

void
kluster_freshness_init(void)
{
	kluster_share(sizeof(Shared), NULL, begin);
}

static int64
time_in(pg_atomic_uint64 *time)
{
	return (int64) pg_atomic_read_u64(time);
}

static void
advance(pg_atomic_uint64 *time, int64 to)
{
	uint64 before = pg_atomic_read_u64(time);

	while (before < (uint64) to && !pg_atomic_compare_exchange_u64(time, &before, (uint64) to))
		;
}

/* NULL if all places are taken. */
static Place *
place_of(uint32 node)
{
	for (uint32 i = 0; i < NODE_PLACES && node != 0; i++)
	{
		Place *place = &shared->nodes[(node + i) % NODE_PLACES];
		uint32 owner = pg_atomic_read_u32(&place->node);

		if ((owner == 0 && pg_atomic_compare_exchange_u32(&place->node, &owner, node)) || owner == node)
			return place;
	}
	return NULL;
}

KlusterFreshness
kluster_freshness(uint32 node, uint64 version)
{
	KlusterFreshness freshness = {KLUSTER_UNMEASURED, 0, 0};
	Place *place = place_of(node);

	if (place == NULL || pg_atomic_read_u64(&place->version) != version)
		return freshness;
	pg_read_barrier();
	freshness.state = (KlusterReplicaState) pg_atomic_read_u32(&place->state);
	freshness.as_of = time_in(&place->as_of);
	freshness.answered_at = time_in(&place->answered_at);
	return freshness;
}

/* A reader may get members of two calls. Each of them was true a moment ago, which is all that it can expect anyway. */
void
kluster_publish_freshness(uint32 node, uint64 version, const KlusterFreshness *freshness)
{
	Place *place = place_of(node);

	if (place == NULL)
		return;
	pg_atomic_write_u32(&place->state, freshness->state);
	pg_atomic_write_u64(&place->as_of, (uint64) freshness->as_of);
	pg_atomic_write_u64(&place->answered_at, (uint64) freshness->answered_at);
	pg_write_barrier();
	pg_atomic_write_u64(&place->version, version);
}

static bool
is_wanted(Place *place, int64 now)
{
	int64 wanted_at = time_in(&place->wanted_at);

	return wanted_at != 0 && now - wanted_at < WANTED_FOR;
}

static void
start_watcher(int64 now)
{
	KlusterErrand errand = {.function = "kluster_replica_watcher_main",
							.what = "replica watcher",
							.database = KLUSTER_HOME_DATABASE};
	uint64 requested_at = pg_atomic_read_u64(&shared->requested_at);

	if (now - (int64) requested_at > KLUSTER_SECOND &&
		pg_atomic_compare_exchange_u64(&shared->requested_at, &requested_at, (uint64) now))
		(void) kluster_start_worker(&errand);
}

int64
kluster_want_freshness(const KlusterShard *shard, int64 now)
{
	Place *place = place_of(shard->nodes[0].id);

	if (place == NULL)
		return 0;
	if (!is_wanted(place, now))
		advance(&place->wanted_since, now);
	/* Not each time, because all sessions would write to one line of the cache. */
	if (now - time_in(&place->wanted_at) > KLUSTER_SECOND)
		advance(&place->wanted_at, now);
	if (!pg_atomic_read_u32(&shared->has_watcher))
		start_watcher(now);
	return time_in(&place->wanted_since);
}

bool
kluster_is_freshness_wanted(uint32 first_node, int64 now)
{
	Place *place = place_of(first_node);

	return place != NULL && is_wanted(place, now);
}

bool
kluster_set_watcher(bool is_running)
{
	return pg_atomic_exchange_u32(&shared->has_watcher, is_running);
}

uint32
kluster_next_reader(void)
{
	return pg_atomic_add_fetch_u32(&shared->readers, 1);
}

void
kluster_count_read(uint32 node)
{
	Place *place = place_of(node);

	if (place != NULL)
		(void) pg_atomic_fetch_add_u64(&place->reads, 1);
}

uint64
kluster_reads_of(uint32 node)
{
	Place *place = place_of(node);

	return place == NULL ? 0 : pg_atomic_read_u64(&place->reads);
}

void
kluster_note_definitions(void)
{
	advance(&shared->defined_at, kluster_clock());
}

int64
kluster_defined_at(void)
{
	return time_in(&shared->defined_at);
}

void
kluster_note_membership(int64 time)
{
	advance(&shared->member_at, time);
}

int64
kluster_member_at(void)
{
	return time_in(&shared->member_at);
}

static pg_atomic_uint64 *
role_place(Oid role, uint32 shard)
{
	return &shared->written_at[(murmurhash32(role) + shard) % ROLE_PLACES];
}

void
kluster_note_role_write(Oid role, uint32 shard, int64 time)
{
	advance(role_place(role, shard), time);
}

int64
kluster_role_written_at(Oid role, uint32 shard)
{
	return time_in(role_place(role, shard));
}
