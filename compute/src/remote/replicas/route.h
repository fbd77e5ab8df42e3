/*
 * route.h: gives a read the connection to its replica.
 *
 * A transaction chooses a node of each shard once. If this node cannot serve one of its reads, the primary serves all further ones.
 * So no read of a transaction sees an older state than an earlier one.
 */
#ifndef KLUSTER_REPLICAS_ROUTE_H
#define KLUSTER_REPLICAS_ROUTE_H

#include "postgres.h"

#include "remote/connection.h"

/*
 * Like kluster_connection() for a read; NULL: it must use that. Ask kluster_may_use_replicas() first. If the replica fails, the
 * connection leads to the primary instead, outside of the transaction, and repeats its statement there.
 */
extern KlusterConnection *kluster_replica_connection(uint32 shard);

/* At the end of a transaction. Never fails. */
extern void kluster_end_replica_reads(void);

#endif
