/*
 * holder.h: the process that holds the locks of one transaction on another compute node (cluster/locks/table_locks.h).
 */
#ifndef KLUSTER_HOLDER_H
#define KLUSTER_HOLDER_H

#include "postgres.h"

#include "cluster/locks/lockers.h"

/* Starts the holder for a transaction, if there is room for one. */
extern void kluster_start_holder(const KlusterLocker *locker);

/* Makes a holder read its row again, even if it waits for a lock. */
extern void kluster_alert_holder(int pid);

/* Has the transaction lost its session, so that a holder must end it? */
extern bool kluster_is_orphaned(const KlusterLocker *locker, List *members);

#endif
