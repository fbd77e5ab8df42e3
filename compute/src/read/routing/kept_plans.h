/*
 * kept_plans.h: the generic plans of a statement, one for each choice of partitions.
 */
#ifndef KLUSTER_KEPT_PLANS_H
#define KLUSTER_KEPT_PLANS_H

#include "postgres.h"

#include "lib/ilist.h"
#include "nodes/plannodes.h"

typedef struct KlusterCustomCosts
{
	int64 plans;
	double total; /* with the effort of planning */
} KlusterCustomCosts;

typedef struct KlusterPlans
{
	const PlannedStmt *placeholder;
	dlist_head kept;
	KlusterCustomCosts routed;	 /* of the executions with one partition of each table */
	KlusterCustomCosts unrouted; /* of the others */
} KlusterPlans;

/* They end with the memory of the placeholder (placeholder.h). */
extern KlusterPlans *kluster_plans_of(PlannedStmt *placeholder);

/*
 * `partitions`: OIDs; NIL for the plan with all partitions. Returns NULL if there is no valid plan. Otherwise it stays as long as
 * the current memory context, and its tables are locked if it costs less than `limit`.
 */
extern PlannedStmt *kluster_use_kept_plan(KlusterPlans *plans, const List *partitions, Cost limit);

/* Keeps a copy. */
extern void kluster_keep_plan(KlusterPlans *plans, const List *partitions, PlannedStmt *planned);

#endif
