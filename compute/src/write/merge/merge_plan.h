/*
 * merge_plan.h: the plan of a MERGE is PostgreSQL's own. But make_modifytable() and CheckValidResultRel() refuse this operation for foreign
 * tables, so it is called a DELETE from before the first until after the second.
 */
#ifndef KLUSTER_MERGE_PLAN_H
#define KLUSTER_MERGE_PLAN_H

#include "postgres.h"

#include "nodes/execnodes.h"
#include "nodes/pathnodes.h"

/* For the last stage of every query. Raises an error for clauses that matched_rows.h cannot execute. */
extern void kluster_admit_merge_paths(PlannerInfo *root, RelOptInfo *final);

/* First in BeginForeignModify. PostgreSQL then prepares the actions. Does nothing for other statements. */
extern void kluster_restore_merge(ModifyTableState *state, ResultRelInfo *target, int flags);

#endif
