/*
 * partition_group.h: which partitions belong together.
 *
 * Partitions of one database are a group if, at every level, their tables have the same strategy, operator families and
 * collations, and their bounds are equal. Rows with equal keys are then in the same group. Mirrored partitions are in no group,
 * nor are those of a table that names its shard.
 *
 * Placement, the view kluster.partition_groups and through it the manager all use this definition. The planner does not: a group
 * can be on several shards.
 */
#ifndef KLUSTER_PARTITION_GROUP_H
#define KLUSTER_PARTITION_GROUP_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* A partition with rows on one shard. */
typedef struct KlusterPartition
{
	Oid relid;
	Oid parent;
	Oid root;
	uint32 shard;
	const PartitionBoundSpec *bound; /* within `parent` */
	List *levels;					 /* from the root down */
} KlusterPartition;

/*
 * The partitions of this database that are in groups. It takes no locks, and leaves out what is dropped meanwhile. `like`: a
 * partitioned table, to get only those whose first level is partitioned like it; or InvalidOid.
 */
extern List *kluster_grouped_partitions(Oid like);

/* An order in which the partitions of a group are equal. */
extern int kluster_compare_partitions(const KlusterPartition *one, const KlusterPartition *other);

/* Warns if a partition that has just moved, or one of this partitioned table, is not on the shard of its whole group. */
extern void kluster_warn_if_apart(Oid relid);

/* A number that is the same on all compute nodes, and for equal bounds that are stored in the same way. */
extern uint64 kluster_hash_of_bounds(const KlusterPartition *partition, uint64 seed);

#endif
