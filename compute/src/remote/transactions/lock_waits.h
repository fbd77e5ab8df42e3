/*
 * lock_waits.h: asks the shards which transactions wait for row locks.
 */
#ifndef KLUSTER_LOCK_WAITS_H
#define KLUSTER_LOCK_WAITS_H

#include "remote/transactions/wait_graph.h"

/* The qualifier of a branch that only waits, in place of the one that has its name and no qualifier. */
#define KLUSTER_WAITING_BRANCH "w"

/*
 * Adds the present waits, as far as they can be part of a cycle over several places. `has_others`: the graph has waits elsewhere.
 * Shards that do not answer soon are left out.
 */
extern void kluster_read_lock_waits(KlusterWaitGraph *graph, bool has_others);

/*
 * Calls `question`, and ends it if it takes too long. An error only gets a message about `whom` in the server's log. Only for a
 * background worker outside of transactions.
 */
extern void kluster_ask_in_time(const char *whom, void (*question)(void *argument), void *argument);

#endif
