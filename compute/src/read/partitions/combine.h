/*
 * combine.h: what the compute node does with groups and limits of which each unit (spread.h) returns only a part.
 */
#ifndef KLUSTER_COMBINE_H
#define KLUSTER_COMBINE_H

#include "postgres.h"

#include "read/relation.h"

/* What the query asks of groups. For a partition, all expressions have the columns of this partition. */
typedef struct KlusterGrouping
{
	List *clauses; /* SortGroupClauses, and ... */
	List *keys;	   /* ... their expressions */
	PathTarget *target;
	List *having;
	bool is_distinct; /* SELECT DISTINCT */
} KlusterGrouping;

/* Lets the aggregates of groups return their states. False if the states of one cannot be combined. */
extern bool kluster_split_aggregates(PlannerInfo *root, KlusterRel *info);

/* The columns that the units return for such groups. */
extern PathTarget *
kluster_partial_target(PlannerInfo *root, const KlusterRel *info, const KlusterGrouping *grouping);

/* Adds the paths that make so many `groups` of these `parts`. */
extern void kluster_combine_groups(PlannerInfo *root, RelOptInfo *output, Path *parts,
								   const KlusterGrouping *grouping, double groups);

/* Call it for each finished plan. */
extern void kluster_finish_combining(PlannedStmt *planned);

/* The limit for each unit, which includes the offset. NULL if the units must return all rows. */
extern Node *kluster_unit_limit(const Query *parse);

/* The path that takes the rows of the query from the first rows of all units. */
extern Path *kluster_combine_limits(PlannerInfo *root, RelOptInfo *output, Path *parts, List *pathkeys,
									const FinalPathExtraData *extra);

#endif
