/*
 * view_load.h: fills a materialized view with its stored rows (view_rows.h).
 *
 * PostgreSQL's REFRESH does the work, also CONCURRENTLY. The planner's hook gives it a query that reads these rows instead of the
 * query of the view.
 */
#ifndef KLUSTER_VIEW_LOAD_H
#define KLUSTER_VIEW_LOAD_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Do the shards still have this content? Waits for the commit of the transaction that stores it. */
extern bool kluster_has_view_content(int64 content);

/* The next query that is planned reads this content for this view; 0: none does. */
extern void kluster_load_view_next(Oid view, int64 content);

/* For the planner's hook: the query to plan instead; mostly the same. */
extern Query *kluster_loading_query(Query *query);

#endif
