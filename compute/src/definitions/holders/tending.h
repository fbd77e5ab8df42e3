/*
 * tending.h: the member worker gives each transaction with locks its holder.
 */
#ifndef KLUSTER_TENDING_H
#define KLUSTER_TENDING_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Starts and alerts the holders. Returns whether this must be repeated soon, because a start can fail and an alert can come too early. */
extern bool kluster_tend_holders(List *lockers, List *members);

/* Does this node hold all that these transactions (of KlusterLocker) wanted? `current`: those that have not ended. */
extern bool kluster_holds_all(List *wanted, List *current);

/* Ends the sessions that keep a holder or the applier waiting. */
extern void kluster_end_blocking_sessions(void);

/* Ends the sessions with table locks of the cluster. Returns true if there were none. */
extern bool kluster_end_locking_sessions(void);

#endif
