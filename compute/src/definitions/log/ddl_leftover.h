/*
 * ddl_leftover.h: completes or undoes the work that a dead transaction has left on the shards.
 */
#ifndef KLUSTER_DDL_LEFTOVER_H
#define KLUSTER_DDL_LEFTOVER_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * For the intents that belong to no row of kluster_lockers: those of earlier versions, those of a restored cluster, and deferred
 * work that has failed. The caller has taken the definitions lock. Returns the shards where this was not possible.
 */
extern List *kluster_end_left_behind(void);

/* The same with the lock, if there are such intents. */
extern void kluster_end_any_left_behind(void);

/*
 * Calls it for intents that stay, with growing pauses. For a background process outside of a transaction, which may call this
 * as often as it likes.
 */
extern void kluster_retry_left_behind(void);

/* For a transaction that was abandoned. False if something is still to be undone, or another process is doing it. */
extern bool kluster_end_work_of(uint64 token);

/* Deferred work that has failed since kluster_end_left_behind() is repeated later, and would drop a new table of the same name. */
extern void kluster_require_nothing_left(uint32 shard);

#endif
