/*
 * lookup_cost.h: the costs of paths that run once for each row of something else, and share their round trips (lookups.h).
 */
#ifndef KLUSTER_LOOKUP_COST_H
#define KLUSTER_LOOKUP_COST_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* For a path with the costs of a single run. `conditions`: RestrictInfos that the shard checks. */
extern void kluster_share_round_trip(PlannerInfo *root, Path *path, List *conditions);

/* The same for all paths of a table. */
extern void kluster_share_round_trips(PlannerInfo *root, RelOptInfo *rel);

/* For any table that has its paths. PostgreSQL charges a lookup for all partitions, also if its key will leave only one of them. */
extern void kluster_cost_pruned_lookups(PlannerInfo *root, RelOptInfo *rel);

#endif
