/*
 * shown_index.h: functions of PostgreSQL that get the index of a sharded table.
 *
 * For PostgreSQL such an index is the empty one of a partitioned table. pg_get_indexdef() would tell so, and functions for
 * the maintenance of an index would fail. So the planner replaces the calls of both in queries.
 */
#ifndef KLUSTER_SHOWN_INDEX_H
#define KLUSTER_SHOWN_INDEX_H

#include "postgres.h"

#include "nodes/primnodes.h"

/* Is it the call of such a function? */
extern bool kluster_is_index_call(const Node *node);

/* The call that replaces it. Its arguments may be replaced already. */
extern Node *kluster_replace_index_call(FuncExpr *call);

#endif
