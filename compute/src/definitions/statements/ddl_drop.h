/*
 * ddl_drop.h: DROP TABLE and DROP INDEX with sharded tables.
 */
#ifndef KLUSTER_DDL_DROP_H
#define KLUSTER_DDL_DROP_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Does the DROP TABLE name a sharded or partitioned table? For a sharded one, PostgreSQL would require DROP FOREIGN TABLE. */
extern bool kluster_names_sharded(const DropStmt *statement);

/* Executes DROP TABLE for sharded and ordinary tables together. */
extern void kluster_drop_tables(const DropStmt *statement);

/* The sharded table of the index, if it is a DROP INDEX CONCURRENTLY; otherwise InvalidOid. */
extern Oid kluster_table_of_concurrent_drop(const DropStmt *statement);

/* Before any DROP: refuses DROP FOREIGN TABLE for what users see as a table, and lets a dump drop the parts that it names. */
extern void kluster_prepare_drop(const DropStmt *statement);

#endif
