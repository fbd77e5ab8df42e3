/*
 * consistent_read.h: with kluster.consistent_reads, all scans of a query in READ COMMITTED read the same moment.
 */
#ifndef KLUSTER_CONSISTENT_READ_H
#define KLUSTER_CONSISTENT_READ_H

#include "executor/execdesc.h"

#include "read/calls.h"
#include "read/scan.h"

/* The connection for a scan. The first scan of a query takes the snapshots for all of them. */
extern KlusterConnection *kluster_scan_connection(KlusterScan *scan, KlusterAccess access);

/* Runs PostgreSQL's start of a query, in which functions can run to choose its partitions. */
extern void
kluster_start_with_moment(QueryDesc *query, int flags, void (*start)(QueryDesc *query, int flags));

/*
 * For a query that has just started. Takes its snapshots now if its first scan would be too late: its functions can read before, and an
 * INSERT can wait for a row.
 */
extern void kluster_begin_moment(EState *estate, KlusterCalls calls, bool is_outermost);

/* Before its AFTER triggers. Ends the snapshots of a query that has no scan to do this. */
extern void kluster_finish_moment(EState *estate);

/* Has this query snapshots aside on all these shards? */
extern bool kluster_holds_snapshots_aside(const EState *estate, const List *shards);

/*
 * A query that finds one row by a unique key of a partitioned table has read one moment. With another number, a row may have been on its
 * way to another shard. So such a query first runs without snapshots.
 *
 * Returns whether these scans, which are about to start together, go without. After the next function they get them.
 */
extern bool kluster_forgo_snapshots(const List *scans);
extern void kluster_want_snapshots(const List *scans);

/* Will all statements of the scan read one moment, until kluster_complete_scans() is called? */
extern bool kluster_scan_holds_snapshot(KlusterScan *scan);

/*
 * For a cursor that was just opened: lets its scans read this moment, unless the session has chosen otherwise. Returns false if this
 * holds only for those without parameters, because the transaction can take no snapshots.
 */
extern bool kluster_hold_moment(EState *estate);

/* Does a statement of this command need no change of its transaction to read the table? */
extern bool kluster_is_committed_table(Oid relid, CommandId command);

/* Call it when a scan has ended. The last one of a query ends its snapshots. */
extern void kluster_leave_snapshots(KlusterScan *scan);

#endif
