/*
 * ddl_matview.h: statements that fill or index materialized views.
 *
 * A compute node that applies such an entry loads the stored rows (view_rows.h). For an entry of an earlier version it runs the
 * query itself; a new node perhaps years later. If the query or a unique index fails then, the view stays unpopulated on this node
 * until the next REFRESH, and the following entries are applied.
 */
#ifndef KLUSTER_DDL_MATVIEW_H
#define KLUSTER_DDL_MATVIEW_H

#include "postgres.h"

#include "definitions/log/ddl_work.h"
#include "definitions/statements/ddl_create.h"

/* For the client's compute node: executes CREATE or REFRESH of a materialized view, and keeps its rows for the others. */
extern void kluster_fill_materialized_view(Node *statement, KlusterExecute execute, KlusterLogEntry *entry);

/*
 * Call it before PostgreSQL executes a logged statement. It would create or drop an index CONCURRENTLY in several transactions, and
 * the locks in the cluster end with the first one. Nobody writes to a materialized view, so one transaction does.
 */
extern void kluster_index_at_once(Node *statement, bool is_top_level);

/* For the others: executes the statement if it is of this kind, and returns true then. */
extern bool kluster_apply_to_materialized_view(Node *statement, KlusterExecute execute);

/* For a view with a content in the copy of a database: the copy has the stored rows, even if the template has lost them since. */
extern void kluster_fill_if_missed(Oid view, KlusterExecute execute);

#endif
