/*
 * ddl_track.h: records which sharded tables a statement creates, changes and drops, and applies the changes
 * to the shards at its end.
 */
#ifndef KLUSTER_DDL_TRACK_H
#define KLUSTER_DDL_TRACK_H

#include "postgres.h"

#include "catalog/objectaccess.h"

/*
 * Call these at the begin and at the end of each statement; `failed`: it has raised an error. Statements can
 * be nested.
 */
extern void kluster_track_begin(void);
extern void kluster_track_end(bool failed);

/* Applies the changes to the shards now. */
extern void kluster_track_settle(void);

/*
 * Records the state of a table before it changes. Has no effect for tables that are not managed sharded
 * tables.
 */
extern void kluster_track_change(Oid relid);

/* The same for the table and all tables that inherit from it. */
extern void kluster_track_change_of_all(Oid relid);

/* Records that the statement has created the table. */
extern void kluster_track_creation(Oid relid);

/* Records an object that PostgreSQL has created or is about to drop. */
extern void kluster_track_access(ObjectAccessType access, Oid class, Oid object, int column);

#endif
