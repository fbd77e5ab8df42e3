/*
 * branch_locks.h: locks of tables that take the place of a branch, when it ends before its transaction.
 *
 * - ACCESS EXCLUSIVE for changed tables: nobody may see their rows.
 * - EXCLUSIVE for tables in which queries have locked rows.
 * - SHARE for tables in which a change would make the shard check or change rows of a changed table, because the shard
 *   takes no lock of PostgreSQL for a foreign key. Compute nodes before version 1.9 leave keys to it.
 * - SHARE for all tables that were read, if the transaction has one snapshot.
 *
 * Each lock belongs to the subtransaction whose rows it protects, which may be an outer one.
 */
#ifndef KLUSTER_BRANCH_LOCKS_H
#define KLUSTER_BRANCH_LOCKS_H

#include "postgres.h"

#include "definitions/atomic/changed_tables.h"
#include "table/table_shape.h"

/* Records the name that a table has on its shards, before a statement changes it in the catalogs or drops it. */
extern void kluster_remember_place(const KlusterTableShape *place);

/* Keeps writers out of the tables ("`database`.`table`"), and out of those whose actions would change them. */
extern void kluster_keep_unchanged(uint32 shard, List *tables);

extern void kluster_lock_for_branch(const KlusterBranchChanges *changes);

#endif
