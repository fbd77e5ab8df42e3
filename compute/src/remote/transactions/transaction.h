/*
 * transaction.h: the remote transactions of a PostgreSQL transaction. connection.h has the functions that request them.
 */
#ifndef KLUSTER_TRANSACTION_H
#define KLUSTER_TRANSACTION_H

#include "postgres.h"

/*
 * Commits what this transaction has done on the shards, atomically. The transaction continues, and its next
 * statement there begins another one. Returns whether rows of tables were written or locked that existed before
 * this transaction.
 */
extern bool kluster_commit_so_far(void);

/* Refuses PREPARE TRANSACTION if there is a remote transaction. */
extern void kluster_refuse_prepare(void);

/* At the end of the subtransaction with this nesting level. They never fail. */
extern void kluster_commit_remote_level(int level);
extern void kluster_abort_remote_level(int level);

#endif
