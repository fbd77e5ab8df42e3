/*
 * ddl_lock.h: LOCK TABLE of sharded tables.
 *
 * The locks are those of PostgreSQL. They hold for all sessions of this compute node, because each statement takes a lock on
 * its tables here. With several compute nodes only the weak modes are possible, which conflict with nothing but schema
 * changes.
 */
#ifndef KLUSTER_DDL_LOCK_H
#define KLUSTER_DDL_LOCK_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/*
 * Locks the sharded tables, also those of views. Returns what remains for PostgreSQL, which locks no foreign tables; NULL
 * if nothing does.
 */
extern LockStmt *kluster_lock_tables(LockStmt *statement, bool is_top_level);

#endif
