/*
 * ddl_create.h: CREATE TABLE for sharded tables.
 */
#ifndef KLUSTER_DDL_CREATE_H
#define KLUSTER_DDL_CREATE_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Lets PostgreSQL execute a statement or a part of it. */
typedef void (*KlusterExecute)(Node *statement);

/*
 * Executes CREATE TABLE. Returns the shard of the new table; 0 if it is on every shard, is partitioned, or
 * existed already. For a table that gets its partitions at once, it is the shard for the log entry.
 *
 * `beside`: shard of an earlier table of the same statement, or 0. CREATE SCHEMA may create several tables,
 * but its log entry has only one shard. Partitions can have others, as decisions of the statement.
 */
extern uint32
kluster_create_table(CreateStmt *statement, const char *source, uint32 beside, KlusterExecute execute);

/*
 * Executes CREATE TABLE AS or SELECT INTO. `definition` receives the CREATE TABLE for the other compute
 * nodes.
 */
extern uint32 kluster_create_table_as(CreateTableAsStmt *statement, const char *source,
									  KlusterExecute execute, char **definition, uint64 *rows);

/* Does IF NOT EXISTS find a relation? */
extern bool kluster_skips_existing(const CreateStmt *statement);

/* Parameters of heap storage are checked and ignored, because shards do not have it. */
extern void kluster_check_storage_parameters(List *parameters);

#endif
