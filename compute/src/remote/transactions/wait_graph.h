/*
 * wait_graph.h: which transactions wait for which others, on all shards together.
 */
#ifndef KLUSTER_WAIT_GRAPH_H
#define KLUSTER_WAIT_GRAPH_H

#include "postgres.h"

#include "nodes/pg_list.h"

typedef struct KlusterWaitGraph KlusterWaitGraph;

/* An empty graph in the current memory context. */
extern KlusterWaitGraph *kluster_new_wait_graph(void);

/*
 * On this shard, `waiter` waits for a lock of `holder`. Transactions of compute nodes have the same name on all shards
 * (global_transaction.h). Other names must be unique, and shorter than KLUSTER_XID_ROOM.
 */
extern void kluster_add_wait(KlusterWaitGraph *graph, uint32 shard, const char *waiter, const char *holder);

/*
 * The names of the transactions that must end. Of each cycle over several shards, it is the youngest one among those that
 * lead from one shard to another. So all compute nodes choose the same.
 */
extern List *kluster_deadlock_victims(KlusterWaitGraph *graph);

#endif
