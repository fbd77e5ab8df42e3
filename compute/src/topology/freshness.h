/*
 * freshness.h: what this compute node knows about the replicas. The watcher writes it (remote/replicas/watcher.c), and sessions read
 * it without locks.
 *
 * All times are those of kluster_clock(), so the clocks of other machines do not matter.
 */
#ifndef KLUSTER_FRESHNESS_H
#define KLUSTER_FRESHNESS_H

#include "postgres.h"

#include "base/clock.h"
#include "topology/topology.h"

typedef enum KlusterReplicaState
{
	KLUSTER_UNMEASURED,
	KLUSTER_FOLLOWING,
	KLUSTER_UNREACHABLE, /* it refuses the watcher */
	KLUSTER_SILENT,		 /* it does not answer */
	KLUSTER_DIVERGED	 /* it has transactions that the primary lacks */
} KlusterReplicaState;

typedef struct KlusterFreshness
{
	KlusterReplicaState state;
	int64 as_of; /* it has everything that the primary had committed at this time; 0: not known */
	int64 answered_at;
} KlusterFreshness;

/* `version`: of the topology. What was measured with another one does not count. */
extern KlusterFreshness kluster_freshness(uint32 node, uint64 version);
extern void kluster_publish_freshness(uint32 node, uint64 version, const KlusterFreshness *freshness);

/* Lets the watcher measure the replicas of a shard for the next minute. Returns since when this is wanted without a pause. */
extern int64 kluster_want_freshness(const KlusterShard *shard, int64 now);

/* `first_node`: of the shard. */
extern bool kluster_is_freshness_wanted(uint32 first_node, int64 now);

/* Records that a watcher begins or ends. Returns whether there was one. */
extern bool kluster_set_watcher(bool is_running);

/* Numbers the sessions that use replicas, from 1. */
extern uint32 kluster_next_reader(void);

/* The statements that sessions which use replicas have sent to a node. */
extern void kluster_count_read(uint32 node);
extern uint64 kluster_reads_of(uint32 node);

/*
 * Call it when tables may have changed on the shards in another way than by their rows, before any session can use them. Replicas are
 * left out until they have everything up to now. Never fails.
 */
extern void kluster_note_definitions(void);
extern int64 kluster_defined_at(void);

/* The last time at which the other compute nodes had not gone on without this one (cluster/members/members.h). */
extern void kluster_note_membership(int64 time);
extern int64 kluster_member_at(void);

/* When a role has last changed rows of a shard. Roles and shards share places, so it may be later. */
extern void kluster_note_role_write(Oid role, uint32 shard, int64 time);
extern int64 kluster_role_written_at(Oid role, uint32 shard);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_freshness_init(void);

#endif
