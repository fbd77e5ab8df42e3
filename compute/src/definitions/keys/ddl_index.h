/*
 * ddl_index.h: keys and indexes of sharded tables in PostgreSQL's catalogs.
 *
 * PostgreSQL has no indexes on foreign tables. Here they are only entries in the catalogs, like the indexes
 * of partitioned tables: they have no storage, and the planner never uses them. So psql's \d,
 * information_schema, the metadata of drivers, ON CONFLICT (columns) and GROUP BY of a primary key work. DROP
 * INDEX, RENAME and COMMENT work without changes. The real index is in MySQL.
 */
#ifndef KLUSTER_DDL_INDEX_H
#define KLUSTER_DDL_INDEX_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Is it a sharded table, or a partitioned table that can have sharded partitions? */
extern bool kluster_has_own_indexes(Oid relid);

/* Creates an index, or the index of a constraint, on a table and all its partitions. Returns the index. */
extern Oid kluster_define_index(Oid relid, IndexStmt *statement);

/* The same, but the rows of different partitions are not compared for a global key (ddl_unique.h). */
extern Oid kluster_define_unchecked_index(Oid relid, IndexStmt *statement);

/* ALTER INDEX ... ATTACH PARTITION for two exclusion constraints, which PostgreSQL compares only since 17. False for other indexes. */
extern bool kluster_attach_exclusion(Oid parent, Oid child);

/* Adds the indexes of its parent to a new partition. */
extern void kluster_inherit_indexes(Oid parent, Oid partition);

/*
 * Hides the indexes of a partitioned table within this transaction, until kluster_show_indexes(). Otherwise
 * PostgreSQL would refuse a foreign table as a partition of a table with unique indexes, or would create
 * indexes with storage. Call kluster_inherit_indexes() afterwards.
 */
extern List *kluster_hide_indexes(Oid parent);
extern void kluster_show_indexes(List *hidden);

/* A new index needs the privilege CREATE on the schema of its table. */
extern void kluster_check_index_schema(Oid relid);

#endif
