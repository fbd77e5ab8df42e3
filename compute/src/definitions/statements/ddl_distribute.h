/*
 * ddl_distribute.h: distributes new and existing tables (docs/internals/rewrites.md).
 */
#ifndef KLUSTER_DDL_DISTRIBUTE_H
#define KLUSTER_DDL_DISTRIBUTE_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Creates all partitions of a table that is partitioned by hash. Returns their OIDs, in the order of the remainders. */
extern List *kluster_create_partitions(Oid parent, int count);

/* Executes an ALTER TABLE with kluster_asks_for_distribution(). */
extern void kluster_distribute_table(Oid relid, const AlterTableStmt *statement);

#endif
