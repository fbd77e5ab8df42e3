/*
 * snapshot_change.h: changes of a transaction that works with snapshots (read/snapshot_rows.h).
 */
#ifndef KLUSTER_SNAPSHOT_CHANGE_H
#define KLUSTER_SNAPSHOT_CHANGE_H

#include "write/sending/targets.h"

/* Does the change belong to such a transaction? */
extern bool kluster_changes_snapshot(const KlusterChange *change);

/*
 * Changes the rows that the snapshot has, or raises PostgreSQL's error about a concurrent update. `execute` sends a
 * statement, and returns the number of its rows; so does this function.
 */
extern uint64 kluster_change_snapshot(const KlusterChange *change, uint64 (*execute)(const KlusterChange *));

#endif
