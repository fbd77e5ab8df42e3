/*
 * compute_key.h: foreign keys that no shard has, so that they hold only for compute nodes. They are called compute keys here.
 *
 * A shard knows neither the rows of other shards, nor partitioned tables, nor PostgreSQL's rules for the columns that an
 * action changes. ddl_foreign_key_place.h decides whether the shard gets a key. Compute nodes enforce all keys alike (table_keys.h).
 *
 * The decision is stored: the entry of a compute key depends on the foreign server in pg_depend. It cannot be derived
 * again, because a later move may bring both tables to the same shard, where MySQL still has no such key.
 */
#ifndef KLUSTER_COMPUTE_KEY_H
#define KLUSTER_COMPUTE_KEY_H

#include "postgres.h"

#include "nodes/bitmapset.h"

#include "table/foreign_key_entry.h"

extern bool kluster_is_compute_key(Oid constraint);

/*
 * Ends the cached plans for both tables, which may change rows without reading them. Also needed before a key is dropped,
 * because a rollback can bring it back.
 */
extern void kluster_invalidate_linked_tables(Oid constraint);

/* Stores the decision for this entry alone. */
extern void kluster_mark_compute_key(Oid constraint);

/* Is it valid, but still without its index on the shard (ddl_foreign_key_place.h)? Its entry then depends on the wrapper too. */
extern bool kluster_awaits_index(Oid constraint);
extern void kluster_set_awaits_index(Oid constraint, bool awaits);

/* The compute keys by which the rows of this table refer to others, as KlusterForeignKeyEntry. */
extern List *kluster_compute_keys_from(Oid relid);

/* The compute keys that refer to the rows of this table. For a partitioned referencing table there is only one. */
extern List *kluster_compute_keys_to(Oid relid);

/*
 * The other tables whose changes by a compute node before version 1.9 can let the shard set one of these columns. Such writers do not lock
 * this table, so whoever fills a new index column must keep them out too. Call it before the index has its columns.
 */
extern List *kluster_acting_on(Oid relid, const Bitmapset *columns);

#endif
