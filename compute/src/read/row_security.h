/*
 * row_security.h: row level security of sharded tables.
 *
 * PostgreSQL applies policies only to its own tables when it rewrites a query. So this is done here for sharded tables,
 * in the same way, before the query is planned.
 */
#ifndef KLUSTER_ROW_SECURITY_H
#define KLUSTER_ROW_SECURITY_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "nodes/plannodes.h"

/* Adds the policies of sharded tables to the query. Returns true if its plan is only valid for this role. */
extern bool kluster_apply_policies(Query *query);

/*
 * The planner would replace a call of such a function by its query, after the policies were applied. It does not do this
 * for functions with a hook.
 */
extern bool kluster_must_stay_a_call(Oid function);

/* Raises the error for row_security = off. The cache of plans does not know that one with these policies depends on it. */
extern void kluster_check_row_security(const PlannedStmt *planned);

/* Watches for changes of tables; called once when the module is loaded. */
extern void kluster_row_security_init(void);

#endif
