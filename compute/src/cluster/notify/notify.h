/*
 * notify.h: NOTIFY for the listeners of all compute nodes.
 *
 * A session keeps its notifications until its commit. If its compute node is alone, it gives them to PostgreSQL then. Otherwise:
 *
 * 1. Before the shards commit, it stores them on the metadata server as pending, at the next position of the cluster. It still
 *    has its row locks, so transactions that change the same row get their positions in the order of their commits.
 * 2. After the shards have committed, it marks them as committed.
 * 3. The messenger of each compute node gives PostgreSQL the committed ones in the order of their positions, and waits at a
 *    pending one (delivery.h). On the sender's node the session does so itself when its turn has come, so that listeners get its pid.
 *
 * Pending notifications of a transaction that has ended, or of a compute node whose lease has, are marked as aborted.
 */
#ifndef KLUSTER_NOTIFY_H
#define KLUSTER_NOTIFY_H

#include "postgres.h"

/* Instead of PostgreSQL's Async_Notify(). */
extern void kluster_notify(const char *channel, const char *payload);

/* Call it after LISTEN, which `begins`, or UNLISTEN. `stops`: the session certainly listens to nothing after its commit. */
extern void kluster_note_listening(bool begins, bool stops);

/* Step 1. */
extern void kluster_announce_notifications(void);

/*
 * Steps 2 and 3. With DDL, step 2 is left for the end of the transaction, when the other compute nodes know the objects of which
 * their listeners are told. Raises no error.
 */
extern void kluster_send_notifications(bool has_ddl);

/* At the end of each transaction. Raises no error. */
extern void kluster_end_notifications(bool committed);

/* Discards the notifications of a subtransaction and of its children. */
extern void kluster_abort_notifications(SubTransactionId subtransaction);

/* Lets PostgreSQL refuse PREPARE TRANSACTION after NOTIFY. */
extern void kluster_refuse_prepared_notifications(void);

#endif
