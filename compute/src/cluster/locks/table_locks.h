/*
 * table_locks.h: locks of a transaction that hold on every compute node.
 *
 * Only locks that keep others out are spread. Reading and writing take their weak locks on the own node, and pay nothing.
 *
 * 1. The session lists its locks in its row of kluster_lockers (lockers.h).
 * 2. On each other node a background process, its holder, takes them as ordinary locks of PostgreSQL, and answers. The node with
 *    the lowest id is first. The session waits for all answers, or goes on without a silent node (cluster/members/members.h).
 * 3. At the end of the transaction the session removes its row. A holder releases the locks when its node has applied the
 *    transaction's entries of the DDL log.
 *
 * A row stays as long as DDL on a shard has to be undone. If its session is dead, a holder does this
 * (definitions/holders/holder.c). A node that starts takes the locks of all rows before it uses tables.
 */
#ifndef KLUSTER_TABLE_LOCKS_H
#define KLUSTER_TABLE_LOCKS_H

#include "postgres.h"

#include "cluster/locks/lock.h"

/* Takes locks (of KlusterLock; NULL is skipped) on all compute nodes. Returns whether one of them is new. */
extern bool kluster_take_locks(List *locks, bool nowait);

/*
 * Takes the strong locks that this session holds on relations also on the other nodes. It is better to name them before, with
 * kluster_take_locks(): two sessions that hold the same lock on their own nodes are in a deadlock. Has no effect while an entry
 * of the log is applied, and with kluster.local_ddl.
 */
extern void kluster_spread_locks(void);

/* The same for LOCK TABLE … NOWAIT. */
extern void kluster_spread_locks_at_once(void);

/* Has the transaction this lock of the cluster already? */
extern bool kluster_has_lock(const KlusterLock *lock);

/* Number of locks on names that the transaction has. */
extern int kluster_count_name_locks(void);

/* Before the first lock of a transaction that locks no table: its holders stay out of the current database. */
extern void kluster_lock_from_home(void);

/* Records that the transaction runs DDL. Returns its token, which identifies it in the whole cluster. */
extern uint64 kluster_begin_defining(void);

/* Does the transaction run DDL, or has it any lock of the cluster? */
extern bool kluster_may_change_tables(void);

/* Has the transaction a row in kluster_lockers? Not if the metadata database lacks this table. */
extern bool kluster_is_locker(void);

/* Raises the error for a transaction whose row was abandoned. */
extern void kluster_fail_abandoned(void);

/* Keeps all locks until the end of the transaction, although their subtransaction is being rolled back. Never fails. */
extern void kluster_pin_locks(void);

/* After PostgreSQL has released the locks of a subtransaction. Never fails. */
extern void kluster_release_unheld_locks(void);

/* Before PostgreSQL releases the locks of the transaction. `is_clean`: nothing is left to undo. Never fails. */
extern void kluster_end_locks(bool is_clean);

/* After that; so the client's next statement meets none of them on any node. Never fails. */
extern void kluster_await_end_of_locks(void);

/* Refuses PREPARE TRANSACTION if other nodes hold locks for the transaction. */
extern void kluster_refuse_prepare_with_locks(void);

#endif
