/*
 * commit_wait.h: waits for commits that have reached only some of their shards.
 *
 * A transaction releases its locks on one shard a moment before its rows can be read on another one. Whoever has got such a lock and
 * then reads without locks would miss these rows. They belong to a prepared branch, which waits for no lock.
 */
#ifndef KLUSTER_COMMIT_WAIT_H
#define KLUSTER_COMMIT_WAIT_H

#include "postgres.h"

/* Returns when the branches that are prepared on the shard now have ended. The transaction then relies on its rows (term.h). */
extern void kluster_await_prepared(uint32 shard);

/* The same outside of the transaction. */
extern void kluster_await_prepared_for_ddl(uint32 shard);

/*
 * The same for branches from before a restart or a failover, which have lost the locks of rows that they have not changed. They are older
 * than any connection, so each asks only once.
 */
extern void kluster_await_recovered(uint32 shard);

#endif
