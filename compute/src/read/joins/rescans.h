/*
 * rescans.h: which scans PostgreSQL may run more than once.
 *
 * Each run of a scan is a statement of its own. So such a scan needs a snapshot, and must not see the changes of its query.
 * PostgreSQL tells a node only of repetitions for which keeping rows would pay, and not of those that a parameter above it causes.
 */
#ifndef KLUSTER_RESCANS_H
#define KLUSTER_RESCANS_H

#include "postgres.h"

#include "executor/execdesc.h"

/* For a query whose nodes are ready. Sets `repeats` and `may_follow_wait` of its scans. In doubt, a scan counts as repeated. */
extern void kluster_find_rescans(const QueryDesc *query);

/* Has the scan a parameter whose value can change during the statement? */
extern bool kluster_depends_on_rows(const ForeignScanState *node);

/* Without those that have no type, and so no value, such as the one by which PostgreSQL checks locked rows again. */
extern Bitmapset *kluster_parameters_of_scan(const ForeignScanState *node);

#endif
