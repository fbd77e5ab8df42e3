/*
 * cursor.h: cursors over rows of shards.
 */
#ifndef KLUSTER_CURSOR_H
#define KLUSTER_CURSOR_H

#include "postgres.h"

#include "executor/execdesc.h"
#include "fmgr.h"

#include "read/calls.h"

/* Call it before rows of a table are changed. Reads open cursors to their end if they could see the change. */
extern void kluster_finish_cursors(Oid relid);

/* Does the query that the executor starts belong to a cursor? */
extern bool kluster_opens_cursor(void);

/* Sends the statements of a query that the executor has just started, if it belongs to a cursor. */
extern void kluster_start_cursor(QueryDesc *query, KlusterCalls calls);

/* Before the executor runs any query. Raises an error if it is a cursor whose rows were computed for another reader. */
extern void kluster_fetch_cursor(const QueryDesc *query);

/* Afterwards. The query of a set-returning SQL function can outlast the FETCH that has started it, and so its savepoint. */
extern void kluster_end_fetch(const QueryDesc *query);

/* For each function with SECURITY DEFINER or SET. Its cursors go to its caller when it ends. */
extern void kluster_follow_call(FmgrHookEventType event);

/* Before a subtransaction is committed. */
extern void kluster_commit_cursor_level(void);

/* Is it the query of a DECLARE with neither SCROLL nor NO SCROLL? `options`: those of the planner. */
extern bool kluster_leaves_scroll_open(const Query *query, int options);

/* Must such a query be planned again with SCROLL, so that its cursor can go back as in PostgreSQL? */
extern bool kluster_should_scroll(const PlannedStmt *planned);

/* PostgreSQL detaches the cursors WITH HOLD from their transaction before the steps of the commit that can fail here. */
extern void kluster_abort_held_cursors(void);

/*
 * Reads a cursor ahead if it would look up rows without its snapshots. `estate`: the query whose snapshots are about to end; NULL: the
 * cursors that have got none.
 */
extern void kluster_keep_cursor_rows(const EState *estate);

/* Lets a plan that would go back by reading again keep its rows instead, so that it can be read ahead. */
extern void kluster_prepare_to_go_back(PlannedStmt *planned, int options);

#endif
