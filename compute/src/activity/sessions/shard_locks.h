/*
 * shard_locks.h: who waits for whom on the shards.
 *
 * Each connection of a compute node holds a user lock whose name has its process (remote/connections/fence.h). So a shard can tell
 * the session even if its compute node does not answer.
 */
#ifndef KLUSTER_SHARD_LOCKS_H
#define KLUSTER_SHARD_LOCKS_H

#include "postgres.h"

#include "datatype/timestamp.h"
#include "nodes/pg_list.h"

/* A connection to a shard, or a transaction without one. */
typedef struct KlusterShardClient
{
	const char *key;		/* unique on its shard */
	const char *connection; /* its id; NULL: none, or unknown */
	const char *user;
	const char *host;
	int seconds; /* since its statement began */

	/* Of a compute node; otherwise 0. The pid is also 0 with an earlier version of the extension. */
	uint32 node;
	int pid;
	uint32 mark;

	bool is_prepared;
	const char *transaction; /* the name of a prepared one; NULL: unknown */
} KlusterShardClient;

typedef struct KlusterShardWait
{
	const KlusterShardClient *waiter;
	const KlusterShardClient *holder; /* NULL: none */
	const char *waits_for;
	const char *database; /* both NULL if the wait is not for a table */
	const char *table;
} KlusterShardWait;

typedef struct KlusterShardLocks
{
	uint32 id;
	char *name;
	const char *failure; /* why waits may be missing; NULL: none is */
	List *waits;
	List *uses; /* of KlusterShardWait without a waiter: the granted metadata locks of tables */
} KlusterShardLocks;

/* Asks all shards at once. Returns a KlusterShardLocks for each. */
extern List *kluster_read_shard_locks(void);

/* The processes of this compute node that wait for a lock on one of these shards (OIDs). Costs the shards much less. */
extern List *kluster_locked_pids(List *shards, TimestampTz until);

#endif
