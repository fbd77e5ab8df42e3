/*
 * mirrors.h: which shards have the mirrored tables.
 *
 * All shards have them. A new shard gets them at one moment, which must be the same for every compute node,
 * including nodes that were down or disconnected and do not know the new shard. So the first shard keeps the
 * list in its table kunlun_sysdb.kluster_mirrors. Each change of mirrored rows reads this list after it has
 * locked the rows on the first shard:
 *
 * - A transaction that locked its rows before this moment does not change them on the new shard. The copy
 *   starts after this moment and locks the rows on the first shard too, so it waits for this transaction.
 * - A transaction that locks its rows later also changes them on the new shard. If a row is not copied yet,
 *   this has no effect there, and the copy reads the changed row. If it is copied, it is changed on both.
 * - The copy goes by the primary key, so it would miss a row that is not copied yet and gets a lower one. Such a
 *   change of a key is refused.
 *
 * If a compute node finds an unknown shard in the list, it waits until the manager has sent the new topology.
 * Schema changes do the same; the list is changed under the definitions lock.
 */
#ifndef KLUSTER_MIRRORS_H
#define KLUSTER_MIRRORS_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "remote/connection.h"

/*
 * The first shard. Mirrored tables are read from it and changed on it first. So a transaction sees its own
 * changes, and all locks are taken in one place.
 */
extern uint32 kluster_first_mirror(void);

/* The shard from which a table is read: its own shard, or the first one for a mirrored table. */
extern uint32 kluster_reading_shard(uint32 shard);

/*
 * The other shards that have mirrored tables now, according to the first shard; `first` is a connection to
 * it. Shards with incomplete copies come last.
 */
extern List *kluster_other_mirrors(KlusterConnection *first);

/* Can the copies on this shard be incomplete? */
extern bool kluster_is_filling(uint32 shard);

/* Is there any such shard? */
extern bool kluster_some_are_filling(void);

#endif
