/*
 * global_key.h: unique keys of a partitioned table that lack a column of its partition key (docs/internals/global-keys.md).
 *
 * The catalogs have them like other keys, so each partition has a unique index. Nothing marks them: whoever writes a value finds out
 * here that other partitions could have it too. An exclusion constraint counts as such a key, unless it compares the column with "=".
 */
#ifndef KLUSTER_GLOBAL_KEY_H
#define KLUSTER_GLOBAL_KEY_H

#include "postgres.h"

#include "utils/relcache.h"

/* The position of a part of the table's partition key in which rows that are equal for its unique index can differ; -1: none. */
extern int kluster_missing_key_part(Relation table, Relation index);

/* The highest of a unique index and those above it whose partitions must be compared; InvalidOid: none. */
extern Oid kluster_global_index(Oid index);

/* The OIDs of the indexes of all partitions with rows below it. Takes no locks. */
extern List *kluster_leaf_indexes(Oid global);

#endif
