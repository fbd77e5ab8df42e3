/*
 * snapshot.h: snapshots on several shards that contain each transaction completely or not at all
 * (kluster.consistent_reads).
 */
#ifndef KLUSTER_SNAPSHOT_H
#define KLUSTER_SNAPSHOT_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Takes snapshots on all shards, if the setting is on and this is the first use of a shard in REPEATABLE READ, READ ONLY. */
extern void kluster_take_transaction_snapshots(void);

/*
 * Takes snapshots on the shards (a list of OIDs) for one statement in READ COMMITTED. Returns false if the transaction
 * has written or locked rows, because it must see its own changes. `before_end` is called before the snapshots end.
 */
extern bool kluster_take_statement_snapshots(List *shards, void (*before_end)(void));

/* Ends the snapshots of a statement, if there are any. Rows that scans still expect are stored locally. */
extern void kluster_end_statement_snapshots(void);

#endif
