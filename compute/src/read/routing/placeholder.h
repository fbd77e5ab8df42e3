/*
 * placeholder.h: generic plans of statements whose parameters select the partitions.
 *
 * PostgreSQL's own generic plan has all partitions. It costs as much as reading them all, so every execution would be planned
 * again; and if it is forced, it locks them all. Instead PostgreSQL gets a placeholder without costs, which contains the statement.
 * When the executor starts, the placeholder is exchanged for the plan that names the partitions (routing.h). Whether that is a
 * generic or a custom one is decided by PostgreSQL's rule.
 */
#ifndef KLUSTER_PLACEHOLDER_H
#define KLUSTER_PLACEHOLDER_H

#include "postgres.h"

#include "executor/execdesc.h"
#include "optimizer/planner.h"

/* Plans any statement, by way of `planner` unless it returns a placeholder. */
extern PlannedStmt *kluster_plan_routed(Query *query, const char *text, int options, ParamListInfo parameters,
										planner_hook_type planner);

/*
 * Call it before anything looks at the plan of an execution. Returns NULL if it is no placeholder. Otherwise returns a memory
 * context, with which the new plan ends.
 */
extern MemoryContext kluster_exchange_placeholder(QueryDesc *execution, planner_hook_type planner);

#endif
