/*
 * partition_place.h: chooses the shard of a partition for which nobody names one.
 *
 * 1. It joins its group (partition_group.h), also one that another open transaction has begun.
 * 2. A list or range partition joins the table to which it refers, so that the shard can enforce the foreign key. A hash
 *    partition does not, because such a table is meant to be spread.
 * 3. It goes to a shard with the fewest partitions of its table. The sizes of the shards only decide where a table begins.
 */
#ifndef KLUSTER_PARTITION_PLACE_H
#define KLUSTER_PARTITION_PLACE_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * The shard for a table that is a partition in the catalogs already. `referenced`: the shard that could enforce its foreign keys,
 * or 0. `unplaced`: OIDs of other partitions whose present shards do not count.
 */
extern uint32 kluster_place_partition(Oid relid, uint32 referenced, const List *unplaced);

/*
 * Gives a partition that CREATE TABLE has just put into the catalogs its shard, and returns it. `logged`: the shard in the log
 * entry of the statement; 0 if it is the first table, whose shard is logged.
 */
extern uint32 kluster_place_new_partition(Oid relid, uint32 referenced, uint32 logged);

#endif
