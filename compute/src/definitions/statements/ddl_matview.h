/*
 * ddl_matview.h: applies entries of the log that fill or index materialized views.
 *
 * Each compute node runs the query itself, later than the first one; a new node perhaps years later. The rows may have changed
 * so that the query or a unique index fails, and a table may be gone. Such a view stays unpopulated on this node, so that
 * queries of it fail until the next REFRESH, and the following entries are applied.
 */
#ifndef KLUSTER_DDL_MATVIEW_H
#define KLUSTER_DDL_MATVIEW_H

#include "postgres.h"

#include "definitions/statements/ddl_create.h"

/* Executes the statement if it is of this kind, and returns true then. */
extern bool kluster_apply_to_materialized_view(Node *statement, KlusterExecute execute);

#endif
