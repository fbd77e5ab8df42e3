/*
 * transaction.h: the remote transactions of a PostgreSQL transaction. connection.h has the functions that request them.
 */
#ifndef KLUSTER_TRANSACTION_H
#define KLUSTER_TRANSACTION_H

#include "postgres.h"

#include "remote/connection.h"

/*
 * Commits what this transaction has done on the shards, atomically. The transaction continues, and its next
 * statement there begins another one. Returns whether rows of tables were written or locked that existed before
 * this transaction.
 */
extern bool kluster_commit_so_far(void);

/* Waits for the statements of a branch, and stores the rows that scans still expect. The next two functions need this. */
extern void kluster_quiet_branch(KlusterConnection *connection);

/* Returns to the savepoint of a subtransaction that goes on, so the branch must end next. */
extern void kluster_roll_branch_back_to(KlusterConnection *connection, int level);

/* These end one branch alone. The next statement of the transaction on this shard begins another one. */
extern void kluster_commit_branch(KlusterConnection *connection);
extern void kluster_discard_branch(KlusterConnection *connection);

/* Is there a remote transaction? */
extern bool kluster_has_branches(void);

/* Refuses PREPARE TRANSACTION if there is a remote transaction. */
extern void kluster_refuse_prepare(void);

/* At the end of the subtransaction with this nesting level. They never fail. */
extern void kluster_commit_remote_level(int level);
extern void kluster_abort_remote_level(int level);

#endif
