/*
 * ddl_unique.h: checks the existing rows against a new unique index of which the shard has no unique key.
 */
#ifndef KLUSTER_DDL_UNIQUE_H
#define KLUSTER_DDL_UNIQUE_H

#include "executor/tuptable.h"
#include "storage/lockdefs.h"

#include "postgres.h"

/* Call it for each index that has got its index columns. The check runs at the end of the statement. */
extern void kluster_note_unique_index(Oid index);

/* The same for a unique index of a partitioned table, if it or one below it is a global key (table/global_key.h) or belongs to one. */
extern void kluster_note_global_key(Oid index);

/* The same for one that was defined again for new types. It needs no check if it compares the same values as before. */
extern void kluster_note_retyped_key(Oid index);

/* For a global key whose functions may have changed. */
extern void kluster_recheck_global_key(Oid global);

/* Checks it at once, with this lock on its tables. Writers may go on if they all check the key themselves. */
extern void kluster_check_key_now(Oid index, LOCKMODE mode);

/* For all indexes of a table that has got a partition with rows. */
extern void kluster_note_global_keys_of(Oid relid);

/* Does a query over all partitions return a row? They are locked in `mode`. `row`: gets it; may be NULL. */
extern bool kluster_find_in_partitions(Oid relid, const char *sql, LOCKMODE mode, TupleTableSlot *row);

/*
 * For CONCURRENTLY, in place of kluster_note_global_key(). As in PostgreSQL, a global key is first committed as an invalid index, which
 * all writers check. REINDEX then compares the earlier rows while they go on, and makes it valid. If this returns true, the caller
 * must wait for the present writers before the commit.
 */
extern bool kluster_put_off_global_key(Oid index);

/* The key that the statement has left invalid in this way; InvalidOid if there is none. */
extern Oid kluster_take_put_off_key(void);

extern bool kluster_awaits_check(Oid index);

/* That part of REINDEX. False if the index awaits no check. */
extern bool kluster_validate_global_key(Oid index);

#endif
