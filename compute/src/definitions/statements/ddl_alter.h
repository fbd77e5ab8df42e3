/*
 * ddl_alter.h: ALTER TABLE of sharded tables and of partitioned tables with sharded partitions.
 */
#ifndef KLUSTER_DDL_ALTER_H
#define KLUSTER_DDL_ALTER_H

#include "postgres.h"

#include "nodes/parsenodes.h"

#include "definitions/statements/ddl_call.h"
#include "definitions/statements/ddl_create.h"

/* Executes ALTER TABLE for a table with kluster_has_own_indexes(). */
extern void
kluster_alter_table(Oid relid, AlterTableStmt *statement, const char *source, KlusterExecute execute);

/* Executes ALTER TYPE ... CASCADE. The tables OF the type are rewritten and checked as by ALTER TABLE. */
extern void kluster_alter_typed_tables(const List *typed, const KlusterCall *call, const List *commands);

#endif
