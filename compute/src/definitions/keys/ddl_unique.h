/*
 * ddl_unique.h: checks the existing rows against a new unique index of which the shard has no unique key.
 */
#ifndef KLUSTER_DDL_UNIQUE_H
#define KLUSTER_DDL_UNIQUE_H

#include "postgres.h"

/* Call it for each index that has got its index columns. The check runs at the end of the statement. */
extern void kluster_note_unique_index(Oid index);

/* The same for an index of a partitioned table, if it is a global key (table/global_key.h) or belongs to one. */
extern void kluster_note_global_key(Oid index);

/* For all indexes of a table that has got a partition with rows. */
extern void kluster_note_global_keys_of(Oid relid);

#endif
