/*
 * reindex.h: REINDEX of sharded tables.
 *
 * Earlier and outdated indexes, and those with functions that users can replace, are renewed. This is DDL and gives them new columns.
 * In a table without such indexes, the columns are compared with their rows and repaired (index_check.h). MySQL's own indexes need no maintenance.
 *
 * Each compute node has its own indexes of a materialized view. With such functions the statement is logged, so that all rebuild them.
 */
#ifndef KLUSTER_REINDEX_H
#define KLUSTER_REINDEX_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "utils/relcache.h"

/* The sharded or partitioned table, or such a view, that the statement names, itself or by an index; InvalidOid for all other statements. */
extern Oid kluster_reindexed_table(const Node *statement);

/* Would REINDEX give the index, or its columns, another shape? */
extern bool kluster_needs_renewal(Relation table, Relation index);

/* Has the statement something to renew, and can it do so? Raises an error unless the user owns the table. */
extern bool kluster_renews_indexes(Oid relid, const ReindexStmt *statement);

/* Executes such a statement, or applies its entry of the log. */
extern void kluster_renew_indexes(Oid relid, Node *statement);

/* After it, with CONCURRENTLY. If global keys need a check, commits first, so that others can write meanwhile. */
extern void kluster_finish_concurrent_renewal(Oid relid);

/* Executes any other one. */
extern void kluster_repair_indexes(Oid relid);

/* For REINDEX TABLE: checks the global keys that CREATE UNIQUE INDEX CONCURRENTLY has left invalid, and makes them valid. */
extern void kluster_complete_global_keys(Oid relid, const ReindexStmt *statement);

/* For REINDEX SCHEMA and DATABASE, and CONCURRENTLY of a view. Does nothing for other statements. */
extern void kluster_repair_many_indexes(const ReindexStmt *statement, bool outermost);

/* For VACUUM and CLUSTER. Where PostgreSQL rebuilds indexes, renews those whose functions may have been replaced. */
extern void kluster_rebuild_with_rows(const Node *statement);

#endif
