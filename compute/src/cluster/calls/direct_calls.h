/*
 * direct_calls.h: replaces the calls that no planner sees (replaced_calls.h has the others).
 *
 * libpq and JDBC call the functions for large objects by their OIDs, through the fast-path protocol. Aggregates and operators with ANY
 * also pass by the support function. PostgreSQL finds its own functions in a table in its program, without a look at the catalogs and
 * without a hook. So the addresses in this table are changed. Other OIDs would not do: they would differ between compute nodes, and
 * clients keep them while a pooler changes the node.
 */
#ifndef KLUSTER_DIRECT_CALLS_H
#define KLUSTER_DIRECT_CALLS_H

#include "postgres.h"

/* Called once when the module is loaded. */
extern void kluster_redirect_direct_calls(void);

/* Before a function is called: raises an error if it is one of them, and the system has not allowed the change. */
extern void kluster_check_direct_call(Oid function);

#endif
