/*
 * ddl_autocommit.h: DDL on a shard after changes of rows in the same transaction.
 *
 * MySQL executes an ALTER TABLE outside of transactions, and it would wait for the rows that this transaction has
 * changed. So these changes are committed first, with a warning. Their transaction continues: a rollback still
 * undoes its definitions, and what it changes later.
 *
 * There is no warning if only tables of this transaction have got rows, because a rollback drops these tables.
 */
#ifndef KLUSTER_DDL_AUTOCOMMIT_H
#define KLUSTER_DDL_AUTOCOMMIT_H

#include "postgres.h"

/* Commits the changes on all shards before `table` is changed, or refuses the DDL. */
extern void kluster_commit_before_ddl(const char *table);

/*
 * Commits values that an ALTER TABLE has computed, because MySQL adds keys only outside of transactions. `others`: the
 * transaction has used shards before, so its other rows are committed too.
 */
extern void kluster_commit_computed(const char *table, bool others);

#endif
