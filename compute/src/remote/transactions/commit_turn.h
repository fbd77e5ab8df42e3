/*
 * commit_turn.h: keeps serializable transactions from committing on a shard while one proves its reads there without locks.
 *
 * A transaction has read a row that another open one has changed. It can still commit, if it does so first. So each takes a shared lock on one
 * row of the shard for its commit, and this one takes it exclusively. They take these locks last, and in the order of the shards.
 */
#ifndef KLUSTER_COMMIT_TURN_H
#define KLUSTER_COMMIT_TURN_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* On all shards that the transaction has written. `alone`: the shards on which it must be the only one. */
extern void kluster_take_commit_turns(const List *alone);

#endif
