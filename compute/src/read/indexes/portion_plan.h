/*
 * portion_plan.h: how many rows a query needs of a scan, and the plan for reading them (portions.h).
 */
#ifndef KLUSTER_PORTION_PLAN_H
#define KLUSTER_PORTION_PLAN_H

#include "postgres.h"

#include "read/deparse.h"
#include "read/indexes/route.h"

/* Do the rows of this scan reach the LIMIT of the query unchanged and in this order, perhaps with those of other partitions? */
extern bool kluster_feeds_limit(PlannerInfo *root, RelOptInfo *rel, List *pathkeys);

/* Can such a scan stop at the limit? `delivered`: the rows that the shard would otherwise send. */
extern bool kluster_reads_to_limit(PlannerInfo *root, RelOptInfo *rel, const KlusterRoute *route, bool sorts,
								   double delivered);

/* The limit that such a scan can have in its text; NULL if it needs portions. */
extern KlusterLimit *kluster_constant_limit(PlannerInfo *root, RelOptInfo *rel, const KlusterRoute *route);

/* Might a LIMIT above a join, a group or a window need only the first rows of the scan? */
extern bool kluster_reads_as_needed(PlannerInfo *root, RelOptInfo *rel, List *pathkeys);

/* Can the rows of the table come from a statement with two ranges? */
extern bool kluster_can_read_ranges(PlannerInfo *root, RelOptInfo *rel);

/*
 * The item for the plan; NIL if the scan needs no portions. It adds columns to the targets of `select`, and returns the expressions
 * that must follow those of the text. `to_lock`: its rows are locked later, and are used in the order of the scan.
 */
extern List *kluster_plan_portions(PlannerInfo *root, KlusterSelect *select, const KlusterRoute *route,
								   bool to_lock, List **expressions);

#endif
