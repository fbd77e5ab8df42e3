/*
 * bounds.h: which partition of another table has the keys of a partition.
 */
#ifndef KLUSTER_BOUNDS_H
#define KLUSTER_BOUNDS_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* In place of the position of a partition. */
#define KLUSTER_NO_PARTITION (-1)
#define KLUSTER_ANY_PARTITION (-2)

/*
 * For each partition of `one`: the position of the partition of `other` that has all its keys, except those with NULL. Both must be
 * partitioned alike (kluster_equates_keys).
 */
extern int *kluster_match_bounds(const RelOptInfo *one, const RelOptInfo *other);

#endif
