/*
 * fence.h: keeps a compute node away from the shards while it may lack a lock or a definition of the cluster.
 *
 * A node is in step when it holds all table locks of the others, and has applied the DDL log. It is not after its start, and
 * after the others have gone on without it (cluster/members/members.h). It may not know the latter, because it is cut off from the
 * metadata server or was frozen. So the others store a number on every shard, its fence, and end its connections. Each new
 * connection reads the fence together with its settings. A statement only compares numbers in memory.
 */
#ifndef KLUSTER_FENCE_H
#define KLUSTER_FENCE_H

#include "remote/connections/state.h"

/* An expression for the name of the user lock by which a session shows its compute node. `session`: one for its id. */
extern char *kluster_session_mark(uint32 comp_id, const char *session);

/* Statements that raise the fence of a compute node on a shard. */
extern char *kluster_fence_text(uint32 comp_id, uint64 fence);

/* Statements for a new connection, which mark it. On a shard the last one reads the fence, or fails if there has never been one. */
extern char *kluster_greeting_text(const KlusterConnection *connection);

/* Is this user lock one of those marks? If so, it sets the compute node. One of the two on a shard also sets the process. */
extern bool kluster_read_mark(const char *lock, uint32 *comp_id, int *pid, uint32 *process_mark);

/* Waits until this node may use the connection; raises an error after kluster.failover_timeout. */
extern void kluster_pass_fence(const KlusterConnection *connection);

/* While this is set, sessions do not wait. For statements that administrators send to a shard themselves. */
extern bool kluster_ignores_fence;

extern bool kluster_is_in_step(void);

/*
 * For reads from replicas, where the others end no connections and the fence arrives late: is this node in step, and was it a member
 * so recently that they cannot have gone on without it?
 */
extern bool kluster_knows_definitions(void);

/* Keeps sessions from the shards until the member worker has caught up once more. Never fails. */
extern void kluster_fall_behind(void);

/* The rest is for the member worker. */

/* What an attempt to catch up has to cover. It is read before anything is asked of the metadata server. */
typedef struct KlusterArrears
{
	uint64 requests; /* calls of kluster_fall_behind() */
	uint64 fence;	 /* the highest that a connection has met */
} KlusterArrears;

extern KlusterArrears kluster_arrears(void);
extern void kluster_note_caught_up(KlusterArrears arrears);

/* Records whether the metadata server can be reached. */
extern void kluster_note_contact(bool has_contact);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_fence_init(void);

#endif
