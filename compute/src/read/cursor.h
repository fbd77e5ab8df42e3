/*
 * cursor.h: cursors over rows of shards.
 */
#ifndef KLUSTER_CURSOR_H
#define KLUSTER_CURSOR_H

#include "postgres.h"

#include "executor/execdesc.h"

/*
 * Call it before rows are changed. Reads open cursors to their end if they look up rows while they are read,
 * so that they do not see the change. Skips cursors WITH HOLD, and the loops of PL/pgSQL, whose portals
 * PostgreSQL handles itself at the end of a transaction.
 */
extern void kluster_finish_cursors(void);

/* Sends the statements of a query that the executor has just started, if it belongs to a cursor. */
extern void kluster_start_cursor(QueryDesc *query);

/* Is it the query of a DECLARE with neither SCROLL nor NO SCROLL? `options`: those of the planner. */
extern bool kluster_leaves_scroll_open(const Query *query, int options);

/* Must such a query be planned again with SCROLL, so that its cursor can go back as in PostgreSQL? */
extern bool kluster_should_scroll(const PlannedStmt *planned);

#endif
