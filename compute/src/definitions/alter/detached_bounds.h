/*
 * detached_bounds.h: DETACH PARTITION CONCURRENTLY leaves the bounds of the partition as a CHECK constraint.
 */
#ifndef KLUSTER_DETACHED_BOUNDS_H
#define KLUSTER_DETACHED_BOUNDS_H

#include "postgres.h"

/* While the locked table is still a partition: adds the constraint to it and to its own partitions, unless others imply it. */
extern void kluster_keep_bounds(Oid partition);

#endif
