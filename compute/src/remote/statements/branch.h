/*
 * branch.h: the remote transaction on one shard, from its begin until it is rolled back or ready for the commit.
 */
#ifndef KLUSTER_BRANCH_H
#define KLUSTER_BRANCH_H

#include "remote/connections/state.h"
#include "remote/statements/global_transaction.h"

/* InnoDB takes a snapshot at the first read of any table. Each shard has this one. */
#define KLUSTER_FIRST_READ "kunlun_sysdb.cluster_info LIMIT 1"

/* Lets the next statement begin a remote transaction, unless there is one. */
extern void kluster_activate(KlusterConnection *connection);

/* The same for one that begins with a snapshot. There must be none yet. */
extern void kluster_activate_with_snapshot(KlusterConnection *connection);

/*
 * Returns the statement with the commands that must precede it: a changed lock_timeout, the begin of the remote
 * transaction, and savepoints up to `level`, the nesting level of the statement. Marks these commands as sent.
 */
extern char *kluster_with_preamble(KlusterConnection *connection, const char *sql, int level);

/* Rolls back a branch that is not prepared. Never fails. */
extern void kluster_undo_branch(KlusterConnection *connection);

/*
 * The statements that end a prepared branch on another connection. They fail on a read-only server, which would
 * accept XA COMMIT and XA ROLLBACK alone. It may be a restarted primary that is about to be replaced: it would
 * then have a transaction that its shard lacks, and could not replicate any more.
 */
extern char *kluster_ending_if_writable(const char *name, const char *verb);

/* Resets the state when the remote transaction has ended in any way. */
extern void kluster_forget_transaction(KlusterConnection *connection);

/* The transaction after which the branches of this backend are named. */
extern const KlusterGlobalTransaction *kluster_current_transaction(void);

/* While it is set, the shards do not have the state of the transaction. After an error it can only be rolled back completely. */
extern void kluster_set_incomplete(bool incomplete);
extern void kluster_require_complete(void);

/* Call it when all branches have ended. The next one begins a transaction with another name. */
extern void kluster_end_global_transaction(void);

/* What a shard has committed; NULL if it does not tell. @state has it from just before the snapshot of a transaction. */
#define KLUSTER_SHARD_STATE "IF(@@global.log_bin AND @@global.gtid_mode = 'ON', @@global.gtid_executed, NULL)"

#endif
