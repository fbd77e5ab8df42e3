/*
 * partition_shard.h: the shard that a partitioned table names for its new partitions.
 *
 * It is the storage parameter `shard` of the table. PostgreSQL ignores parameters that it does not know when it reads a table,
 * and pg_dump writes them.
 */
#ifndef KLUSTER_PARTITION_SHARD_H
#define KLUSTER_PARTITION_SHARD_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "topology/topology.h"

/* The id of a shard or "all"; NULL if the table names none. The shard may have been deleted since. */
extern char *kluster_partition_shard(Oid relid);

/* `shard`: NULL removes it. */
extern void kluster_set_partition_shard(Oid relid, const char *shard);

/* The different values (String) that the tables of this database have. */
extern List *kluster_partition_shards(void);

/* Sets or resets any storage parameters of a sharded or partitioned table, without checking them. */
extern void kluster_store_parameters(Oid relid, List *parameters, bool reset);

/* The shard for the text of its id; NULL if the cluster has none, and for other texts. */
extern const KlusterShard *kluster_shard_with_id(const char *id);

/* The value as an element of pg_class.reloptions. */
#define KLUSTER_SHARD_PARAMETER "shard="

#endif
