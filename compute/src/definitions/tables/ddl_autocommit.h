/*
 * ddl_autocommit.h: DDL on a shard after other statements in the same transaction.
 *
 * MySQL executes DDL outside of transactions, and it would wait for the branch of this transaction. So the branch is committed
 * first. Locks of tables hide its rows (branch_locks.h), and a rollback puts the former ones back (saved_rows.h).
 *
 * With kluster.autocommit_before_ddl, all branches are committed for good instead, with a warning.
 */
#ifndef KLUSTER_DDL_AUTOCOMMIT_H
#define KLUSTER_DDL_AUTOCOMMIT_H

#include "postgres.h"

#include "table/table_shape.h"

/*
 * Ends the branch on the shard if it is in the way of a change from `before` to `after`, or refuses the DDL. `before`: NULL
 * for a new table.
 */
extern void
kluster_free_for_ddl(uint32 shard, const KlusterTableShape *before, const KlusterTableShape *after);

/* On the shards of the table, would this keep the transaction atomic, without an error? It cannot know about tables that a job is moving. */
extern bool kluster_can_free_for_ddl(const KlusterTableShape *place);

/* Would DDL on the table wait for a branch of this transaction? */
extern bool kluster_is_held_by_branch(const KlusterTableShape *place);

/* Has this transaction created the table, and does no branch hold it? */
extern bool kluster_is_new_and_unused(const KlusterTableShape *place);

/*
 * Is it also empty? A check of its rows through the branch would put the branch in the way of
 * the next change of the table.
 */
extern bool kluster_is_new_and_empty(const KlusterTableShape *place);

/* Ends the branches on all shards, whatever the DDL is. */
extern void kluster_commit_before_ddl(const char *table);

#endif
