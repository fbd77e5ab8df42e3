/*
 * wait_graph.h: which transactions wait for which others, on all shards and compute nodes together.
 */
#ifndef KLUSTER_WAIT_GRAPH_H
#define KLUSTER_WAIT_GRAPH_H

#include "postgres.h"

#include "nodes/pg_list.h"

typedef struct KlusterWaitGraph KlusterWaitGraph;

/* An empty graph in the current memory context. */
extern KlusterWaitGraph *kluster_new_wait_graph(void);

/* The places of waits are shards, by their ids, and these. Each but the last one ends its own cycles. */
#define KLUSTER_ON_COMPUTE_NODE(comp_id) (((uint64) 1 << 32) | (comp_id))
#define KLUSTER_BETWEEN_COMPUTE_NODES 0

/*
 * At this place, `waiter` waits for a lock of `holder`. Transactions of compute nodes have the same name on all shards
 * (global_transaction.h). Other names must be unique, and shorter than KLUSTER_XID_ROOM.
 */
extern void kluster_add_wait(KlusterWaitGraph *graph, uint64 place, const char *waiter, const char *holder);

/* For a wait on a second connection. It makes only the waiter a possible victim, because the holder's compute node may not be searching. */
extern void
kluster_add_wait_aside(KlusterWaitGraph *graph, uint64 place, const char *waiter, const char *holder);

/* This transaction counts as older than all without precedence (giving_way.h). */
extern void kluster_give_precedence(KlusterWaitGraph *graph, const char *name);

/* The names of the transactions that wait for one with precedence. */
extern List *kluster_yielding_transactions(KlusterWaitGraph *graph);

/*
 * The names of the transactions that must end. Of each cycle that its place does not end, it is the youngest one among those that
 * lead from one place to another. So all compute nodes choose the same.
 */
extern List *kluster_deadlock_victims(KlusterWaitGraph *graph);

#endif
