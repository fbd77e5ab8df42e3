/*
 * lock_waits.h: asks the shards which transactions wait for row locks.
 */
#ifndef KLUSTER_LOCK_WAITS_H
#define KLUSTER_LOCK_WAITS_H

#include "remote/transactions/wait_graph.h"

/*
 * The present waits, as far as they can be part of a cycle over several shards. Shards that do not answer soon are left out,
 * with a message in the server's log. Only for a background worker outside of transactions.
 */
extern KlusterWaitGraph *kluster_read_lock_waits(void);

#endif
