/*
 * advisory.h: advisory locks that hold in the whole cluster.
 *
 * A session first takes PostgreSQL's own lock. That settles everything within this compute node, and PostgreSQL counts how often
 * and until when the session has it. If there are other compute nodes, the session then claims the lock on the metadata server
 * (advisory_store.h). It deletes this row when it finds that PostgreSQL has released the lock. The messenger deletes the rows that
 * sessions leave behind, and writes those of the locks that were taken while this compute node was alone (advisory_rows.h).
 */
#ifndef KLUSTER_ADVISORY_H
#define KLUSTER_ADVISORY_H

#include "postgres.h"

#include "cluster/advisory/advisory_lock.h"

/* Returns false if another session has the lock and `waits` is false. */
extern bool kluster_advisory_lock(const KlusterAdvisoryLock *lock, bool is_of_session, bool waits);

/* Releases a lock of the session once; false, with a warning, if the session does not have it. */
extern bool kluster_advisory_unlock(const KlusterAdvisoryLock *lock);

/* Call it after PostgreSQL has released the locks of a subtransaction, or of a transaction that `is_over`. Raises no error. */
extern void kluster_follow_transaction_locks(bool is_over);

/* The same after it has released all locks of the session. */
extern void kluster_follow_session_locks(void);

extern bool kluster_has_advisory_locks(void);

/* Ends the session if it has advisory locks that another one may get. Costs no round trip. */
extern void kluster_check_advisory_locks(void);

/* Refuses PREPARE TRANSACTION with an advisory lock of the cluster, because no session could be ended for it. */
extern void kluster_refuse_prepared_locks(void);

#endif
