/*
 * members.h: the compute nodes that take part in the locks of the cluster.
 *
 * Compute nodes do not connect to each other. They meet on the metadata server, where each has a row in kluster_members. The
 * member worker (member_worker.c) of each node reads what the others want of it.
 *
 * - Alone. A node that finds no other member keeps its locks to itself. A new node adds its row, and uses no table until each
 *   node that was alone has published its locks.
 * - Silent. A node that is not alone renews its row every second. Without this for five seconds it is silent, but only for an
 *   observer whose own row was renewed during that time. So a failure of the metadata server makes nobody silent.
 * - Excluded. Who needs a silent node goes on without it: the node's fence is raised on every shard (fence.h), and its
 *   connections are ended. No clock is needed for this to be safe. A silent node that nobody needs continues to work.
 * - Back. A node that finds itself excluded ends the sessions that had locks of the cluster. It then catches up like a node
 *   that has just started, and only then uses tables again.
 */
#ifndef KLUSTER_MEMBERS_H
#define KLUSTER_MEMBERS_H

#include "postgres.h"

#include "nodes/pg_list.h"

typedef struct KlusterMember
{
	uint32 comp_id;
	bool alone;	   /* it may have locks that it has not published */
	bool silent;   /* never true for this node */
	bool excluded; /* it has to catch up; the fence may not be on all shards yet */
	bool fenced;   /* ... and cannot use any shard of this node's topology */
	uint64 fence;
} KlusterMember;

/*
 * Has the metadata database the tables for members and locks? Without them, as before the update of the manager, locks hold only
 * on their own compute node. Needs a round trip until the answer has been true once.
 */
extern bool kluster_has_members(void);

/* All members by their ids, also this node if it has joined. One round trip. */
extern List *kluster_read_members(void);

/* NULL if it is not in the list. */
extern const KlusterMember *kluster_find_member(List *members, uint32 comp_id);

/*
 * Is this the only compute node? No round trip. It is false after a start until that is known.
 *
 * A session that keeps a lock to itself must note this in shared memory first, and ask afterwards. The member worker makes the
 * answer false first, and reads the notes afterwards. So one of both publishes the lock.
 */
extern bool kluster_is_alone(void);

/*
 * Excludes a node. When this returns, it has no transaction on any shard or on the metadata server, and starts none before it has
 * read everything that was committed on the metadata server before the call. Can be repeated. Raises an error if a shard does not
 * answer. Uses this session's connection to the metadata server, which must not be in a transaction.
 */
extern void kluster_go_on_without(uint32 comp_id);

/* The rest is for the member worker. */

/* Adds or renews the row of this node. */
extern void kluster_renew_member(void);

/* Renews it only if it exists and is not excluded, and returns whether it has. */
extern bool kluster_confirm_member(void);

/* Makes this node alone, unless another one has joined meanwhile. */
extern void kluster_become_alone(void);

/* The two ends of the opposite way. Between them the locks are published. */
extern void kluster_stop_being_alone(void);
extern void kluster_confirm_published(void);

/* For a node without metadata server or without the tables. */
extern void kluster_assume_alone(void);

/*
 * Makes the others wait for this node again, unless its fence is no longer `fence`. Later fences will be higher than `met`. Returns
 * false if it has changed.
 */
extern bool kluster_come_back(uint64 fence, uint64 met);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_members_init(void);

#endif
