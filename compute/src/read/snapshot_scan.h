/*
 * snapshot_scan.h: scans in REPEATABLE READ and SERIALIZABLE. A plan serves all isolation levels, so its statement is
 * adapted when the scan starts.
 */
#ifndef KLUSTER_SNAPSHOT_SCAN_H
#define KLUSTER_SNAPSHOT_SCAN_H

#include "read/scan.h"

/* For a statement whose nodes are ready: takes the snapshots of the transaction, if it is the first one. */
extern void kluster_start_isolation(EState *estate);

/* The statement to send on this connection instead of `sql`. */
extern const char *kluster_isolate_scan(KlusterScan *scan, KlusterConnection *connection, const char *sql);

#endif
