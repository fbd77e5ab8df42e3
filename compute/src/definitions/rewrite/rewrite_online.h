/*
 * rewrite_online.h: rewrites a large table while others write to it (docs/internals/rewrites.md).
 *
 * 1. The statement is rehearsed: it changes the catalogs in a subtransaction, the rewrite is planned, and the subtransaction is
 *    rolled back. From then on the lock of the table only keeps other DDL out.
 * 2. The manager starts a job, which tells the statement which rows to copy: first all, then those that the binary log names
 *    (rewrite_orders.h).
 * 3. When few changes are left, the statement locks the table. It waits only for a moment, and otherwise tries again later.
 * 4. The statement is executed as always (rewrite.h), and finds its copies nearly complete.
 */
#ifndef KLUSTER_REWRITE_ONLINE_H
#define KLUSTER_REWRITE_ONLINE_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "storage/lockdefs.h"

/* Executes the statement, which it may change. */
typedef void (*KlusterAlter)(Oid relid, Node *statement);

/* Is it REINDEX CONCURRENTLY? */
extern bool kluster_reindexes_concurrently(const Node *statement);

/* Might the statement be executed online? Then it must not lock its table before. */
extern bool kluster_may_go_online(Oid relid, const Node *statement, bool outermost);

/* Executes an ALTER TABLE, a CREATE INDEX, a REINDEX or a DROP INDEX CONCURRENTLY by `alter`; online if this is possible and worthwhile. `outermost`: not in a function. */
extern void kluster_alter_online(Oid relid, Node *statement, bool outermost, KlusterAlter alter);

/* The same, but returns false if it cannot be online or needs no copy. Then it is not executed. */
extern bool kluster_try_online(Oid relid, Node *statement, bool outermost, KlusterAlter alter);

/* Locks a table with its partitions. It waits only for a moment at a time, so that nobody queues up behind it. */
extern void kluster_lock_without_queue(Oid relid, LOCKMODE mode);

/* Is this step 1 or 4? */
extern bool kluster_is_online(void);

/* Is this step 1? */
extern bool kluster_is_rehearsal(void);

/* Ends step 1, and does not return then. In step 4 it gives the KlusterRewrites their copies, and returns them. */
extern List *kluster_match_online(List *rewrites);

/* In step 4, when the tables are aside: completes the copies. */
extern void kluster_copy_last_changes(void);

/* While kluster_is_online(): has the rehearsal planned a copy of this table? */
extern bool kluster_is_copied_online(Oid relid);

/* Should CREATE INDEX act as with CONCURRENTLY, because its build is long (tables/long_build.h)? The caller has locked the table. */
extern bool kluster_must_build_online(Oid relid, const IndexStmt *statement, bool outermost);

#endif
