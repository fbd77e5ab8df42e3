/*
 * transaction.h: remote transactions on the shards.
 */
#ifndef KLUSTER_TRANSACTION_H
#define KLUSTER_TRANSACTION_H

#include "remote/commit_log.h"
#include "remote/remote.h"

/* InnoDB takes a snapshot at the first read of any table. Each shard has this one. */
#define KLUSTER_FIRST_READ "kunlun_sysdb.cluster_info LIMIT 1"

/*
 * Appends the commands that must precede the next statement: a changed lock_timeout, the begin of the remote transaction, and
 * savepoints up to the nesting level of the statement. Marks them as sent. Appends nothing if none are
 * needed.
 */
extern void kluster_append_preamble(KlusterConnection *connection, int level, StringInfo out);

/* Lets the next statement begin a remote transaction, unless there is one. */
extern void kluster_activate(KlusterConnection *connection);

/* Resets the state when the remote transaction has ended in any way. */
extern void kluster_forget_transaction(KlusterConnection *connection);

/* Deadline for the cleanup after an error, which must be short. */
extern TimestampTz kluster_cleanup_end(void);

/*
 * Call it after a failed statement. Returns true if the statement can be sent again without losing earlier
 * work. There are two cases. Either it was the first one of a branch, or outside of branches, and the shard
 * had no writable primary but has one now. Or there was a deadlock, and the earlier inserts were repeated
 * (journal.h). `since` must be 0 at first.
 */
extern bool kluster_prepare_repetition(KlusterConnection *connection, bool first, TimestampTz *since);

/* two_phase.c: names a branch after this transaction. */
extern void kluster_name_branch(KlusterConnection *connection);

/* two_phase.c: rolls back a branch that is not prepared. Never fails. */
extern void kluster_undo_branch(KlusterConnection *connection);

/*
 * two_phase.c: commits the transaction on the shards, together with its DDL (NULL: none). An error means that it is not
 * committed, unless it says that the result is unknown.
 */
extern void kluster_commit_shards(const KlusterLogTransaction *ddl);

/* Refuses PREPARE TRANSACTION if there is a remote transaction. */
extern void kluster_refuse_prepare(void);

/* At the end of the subtransaction with this nesting level. They never fail. */
extern void kluster_commit_remote_level(int level);
extern void kluster_abort_remote_level(int level);

/*
 * Commits what this transaction has done on the shards, atomically. The transaction continues, and its next
 * statement there begins another one. Returns whether rows of tables were written or locked that existed before
 * this transaction.
 */
extern bool kluster_commit_so_far(void);

/* two_phase.c: rolls back. Never fails. */
extern void kluster_roll_back_shards(void);

/*
 * Lets the following changes belong to an outer subtransaction, which has made them earlier; 0: to the current one.
 * Returns the former value, which the caller must restore, also after an error.
 */
extern int kluster_write_at_level(int level);

/* The nesting level of the subtransaction to which changes belong. */
extern int kluster_writing_level(void);

#endif
