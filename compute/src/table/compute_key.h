/*
 * compute_key.h: foreign keys that compute nodes enforce, because no shard can. They are called compute keys here.
 *
 * A shard knows neither the rows of other shards, nor partitioned tables, nor PostgreSQL's rules for the columns that an
 * action changes. ddl_foreign_key_place.h decides who enforces a key, and constraints/reference_log.h enforces it.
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

/* The compute keys by which the rows of this table refer to others, as KlusterForeignKeyEntry. */
extern List *kluster_compute_keys_from(Oid relid);

/* The compute keys that refer to the rows of this table. For a partitioned referencing table there is only one. */
extern List *kluster_compute_keys_to(Oid relid);

/* Does one of these keys have any of the attribute numbers, at the end that belongs to this table? */
extern bool kluster_has_compute_key_on(Oid relid, const Bitmapset *columns);

#endif
