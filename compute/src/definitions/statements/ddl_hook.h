/*
 * ddl_hook.h: intercepts utility statements and applies schema changes to the whole cluster.
 */
#ifndef KLUSTER_DDL_HOOK_H
#define KLUSTER_DDL_HOOK_H

#include "postgres.h"

#include "tcop/utility.h"

/* Executes a utility statement. `next` executes what is left to PostgreSQL. */
extern void kluster_process_utility(PlannedStmt *planned, const char *source, bool read_only,
									ProcessUtilityContext context, ParamListInfo parameters,
									QueryEnvironment *environment, DestReceiver *destination,
									QueryCompletion *completion, ProcessUtility_hook_type next);

/* Is a statement running that concerns the whole cluster? */
extern bool kluster_is_defining(void);

#endif
