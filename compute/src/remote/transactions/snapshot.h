/*
 * snapshot.h: snapshots on several shards that contain each transaction completely or not at all.
 */
#ifndef KLUSTER_SNAPSHOT_H
#define KLUSTER_SNAPSHOT_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * Begins remote transactions with snapshots. Both lists have ids of shards, as OIDs. It waits for a `needed` shard like any
 * statement, and leaves out an `optional` one that does not answer or commit. If none is needed, it may leave out all. Returns false if the metadata server did not answer,
 * so that commits could not be held up.
 */
extern bool kluster_take_snapshots(List *needed, List *optional);

/* Ends the remote transactions that have a snapshot, and have neither changed nor locked rows. Never fails. */
extern void kluster_end_snapshots(void);

/* The same, but first stores the rows locally that scans still expect. */
extern void kluster_give_up_snapshots(void);

typedef enum KlusterSnapshotUse
{
	KLUSTER_READ_AT_ONCE,
	KLUSTER_READ_LATER,		   /* by a cursor or a function */
	KLUSTER_READ_BESIDE_WRITES /* or locks of the same statement */
} KlusterSnapshotUse;

/*
 * Takes such snapshots for one statement in READ COMMITTED. `before_end`, which may be NULL, is called before they end.
 *
 * A branch that writes or locks rows has a new snapshot for each of its statements. So beside one, they are taken aside, on connections of their own, which do
 * not show the changes of this transaction. Otherwise they end with the next request for a connection.
 */
extern void kluster_take_statement_snapshots(List *needed, List *optional, KlusterSnapshotUse use,
											 void (*before_end)(void));

extern bool kluster_has_snapshots_aside(void);

/* Aside or not. */
extern bool kluster_has_statement_snapshot(uint32 shard);

/* NULL if the shard has none. */
extern struct KlusterConnection *kluster_snapshot_aside(uint32 shard);

/* Ends the snapshots of a statement, if there are any. Rows that scans still expect are stored locally. */
extern void kluster_end_statement_snapshots(void);

#endif
