/*
 * ddl_right.h: the definitions lock. Only one transaction of the cluster at a time can append to the DDL log. While a compute
 * node has a version before 1.3, a transaction holds it from its first DDL on.
 *
 * It is a MySQL user lock. It exists only in the memory of one metadata server and ends with the session. If
 * that server is replaced or the connection breaks, the transaction takes the lock again. This is safe if no
 * other transaction has used the lock meanwhile. In that case the log has no new entry, and all intents of
 * the transaction still exist, because a new holder ends the intents that it finds.
 */
#ifndef KLUSTER_DDL_RIGHT_H
#define KLUSTER_DDL_RIGHT_H

#include "postgres.h"

/*
 * Takes the lock for this transaction. `newest`: the last entry of the log, after this compute node has
 * applied it.
 */
extern void kluster_right_take(void);
extern void kluster_right_begin(uint64 token, uint64 newest);

/*
 * Checks or renews the lock. Call it in the same attempt (contention.h) before each write that requires the
 * lock.
 *
 * `intents`: number of intents that the transaction has stored. Raises an error if other transactions may
 * have changed definitions. Returns true if the transaction's definitions are in the log already, because the
 * answer to their commit was lost.
 */
extern bool kluster_right_keep(int intents);

/* Was the session lost since then? If so, the failed work can be repeated. */
extern bool kluster_right_is_lost(void);

/* Raises the error that makes kluster_insist() take the lock again. */
extern void kluster_fail_without_right(void);

/* Releases the lock. */
extern void kluster_right_give_back(void);

#endif
