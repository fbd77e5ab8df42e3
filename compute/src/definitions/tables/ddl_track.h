/*
 * ddl_track.h: records which sharded tables a statement creates, changes and drops, and applies the changes
 * to the shards at its end.
 */
#ifndef KLUSTER_DDL_TRACK_H
#define KLUSTER_DDL_TRACK_H

#include "postgres.h"

#include "catalog/dependency.h"
#include "catalog/objectaccess.h"
#include "nodes/pg_list.h"
#include "storage/lockdefs.h"

#include "table/table_shape.h"

/*
 * Call these at the begin and at the end of each statement; `failed`: it has raised an error. Statements can
 * be nested.
 */
extern void kluster_track_begin(void);
extern void kluster_track_end(bool failed);

/* Is the outermost end running? It calls the functions of indexes, and no statement can begin meanwhile. */
extern bool kluster_track_is_ending(void);

/* Forgets what the statement has changed so far, because this was rolled back. */
extern void kluster_track_forget(void);

/* The OIDs of the tables that the statement has changed so far. */
extern List *kluster_tracked_tables(void);

/* Notes tables whose writers must wait while the statement fills index columns (kluster_acting_on). */
extern void kluster_track_acting(const List *tables);
extern const List *kluster_tracked_acting(void);

/* A random number that is the same until the end of the statement. */
extern uint64 kluster_track_seed(void);

/* Memory that lasts until the end of the statement. */
extern MemoryContext kluster_track_context(void);

/* The shape that a changed table still has on its shards; NULL if it is unchanged or new. */
extern KlusterTableShape *kluster_shape_at_shards(Oid relid);

/* Records that the caller replaces a changed table on its shards by one with this shape. */
extern void kluster_track_replacement(KlusterTableShape *shape);

/* Records that the caller does all that the shards need for this table. */
extern void kluster_untrack(Oid relid);

/* Records that the caller takes the rows of a changed table elsewhere. So its drop changes only the catalogs. */
extern void kluster_track_handover(Oid relid);

/* The first part of kluster_track_settle(): drops foreign keys on the shards. */
extern void kluster_settle_dropped_keys(void);

/* The part of kluster_track_settle() for index columns (indexes/index_change.h). Set once when the module is loaded. */
extern void (*kluster_settle_index_columns)(const List *befores, const List *afters);

/* Applies the changes to the shards now. */
extern void kluster_track_settle(void);

/*
 * Records the state of a table before it changes, and keeps DDL of other transactions away from it. Has no effect for tables
 * that are not managed sharded tables.
 */
extern void kluster_track_change(Oid relid);

/* The same for the table and all tables that inherit from it. `mode`: in which PostgreSQL is going to lock them. */
extern void kluster_track_change_of_all(Oid relid, LOCKMODE mode);

/* Records that the statement has created the table. */
extern void kluster_track_creation(Oid relid);

/* Records an object that PostgreSQL has created or is about to drop. */
extern void kluster_track_access(ObjectAccessType access, Oid class, Oid object, int column);

/* Drops the objects, and stores the intents for all tables among them at once. */
extern void kluster_drop_together(const ObjectAddresses *objects, DropBehavior behavior);

/* Calls `run` at the end of the statement, when the shards have all its changes. */
extern void kluster_check_when_settled(void (*run)(Oid object), Oid object);

/* Has this session locked the table in ACCESS EXCLUSIVE mode? */
extern bool kluster_has_exclusive_lock(Oid relid);

#endif
