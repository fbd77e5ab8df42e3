/*
 * cursor.c: a cursor returns the rows as they were when it was opened.
 *
 * PostgreSQL reads with the snapshot of that moment. A shard takes its snapshot when the statement begins, so
 * the statement is sent at once and not with the first FETCH. Rows that a cursor looks up later are not part
 * of this snapshot. So the cursor is read to its end before its own transaction changes anything.
 *
 * PostgreSQL can go back in its own tables, also with a cursor that was not declared with SCROLL. Rows of a shard must be
 * kept for this, which is done only if they are few.
 */
#include "postgres.h"

#include "commands/portalcmds.h"
#include "executor/executor.h"
#include "lib/ilist.h"
#include "miscadmin.h"
#include "tcop/pquery.h"
#include "utils/portal.h"

#include "read/cursor.h"
#include "read/scan.h"

typedef struct Cursor
{
	dlist_node link;
	Portal portal;
	QueryDesc *query;
	MemoryContextCallback forget;
} Cursor;

static dlist_head cursors = DLIST_STATIC_INIT(cursors);

/* PostgreSQL gives no name to the portal of a plain statement, which is read at once. */
static bool
opens_cursor(void)
{
	return ActivePortal != NULL && ActivePortal->status == PORTAL_DEFINED && ActivePortal->name[0] != '\0';
}

static void
forget(void *argument)
{
	dlist_delete(&((Cursor *) argument)->link);
}

static void
note(QueryDesc *query)
{
	Cursor *cursor = MemoryContextAllocZero(query->estate->es_query_cxt, sizeof(Cursor));

	cursor->portal = ActivePortal;
	cursor->query = query;
	dlist_push_tail(&cursors, &cursor->link);
	cursor->forget.func = forget;
	cursor->forget.arg = cursor;
	MemoryContextRegisterResetCallback(query->estate->es_query_cxt, &cursor->forget);
}

static bool
would_see_changes(const Cursor *cursor)
{
	Portal portal = cursor->portal;

	return portal->status == PORTAL_READY && portal->queryDesc == cursor->query &&
		   portal->holdStore == NULL && !portal->atEnd && !portal->portalPinned &&
		   (portal->cursorOptions & CURSOR_OPT_HOLD) == 0 && kluster_repeats_scans(cursor->query->estate);
}

static Portal
next_to_finish(void)
{
	dlist_iter at;

	dlist_foreach(at, &cursors)
	{
		Cursor *cursor = dlist_container(Cursor, link, at.cur);

		if (would_see_changes(cursor))
			return cursor->portal;
	}
	return NULL;
}

void
kluster_finish_cursors(void)
{
	Portal portal;

	while ((portal = next_to_finish()) != NULL)
	{
		PortalCreateHoldStore(portal);
		PersistHoldablePortal(portal);
	}
}

void
kluster_start_cursor(QueryDesc *query)
{
	if (query->operation == CMD_SELECT && opens_cursor())
	{
		note(query);
		kluster_open_cursor(query->estate);
	}
}

/* Could PostgreSQL go back if the rows were in its own tables? */
static bool
would_go_back(const Plan *plan)
{
	if (IsA(plan, ForeignScan))
		return true;
	return (IsA(plan, Limit) || IsA(plan, Result)) && outerPlan(plan) != NULL &&
		   would_go_back(outerPlan(plan));
}

/* DECLARE plans with the option for a fast start. */
bool
kluster_leaves_scroll_open(const Query *query, int options)
{
	return (options & CURSOR_OPT_FAST_PLAN) != 0 && query->commandType == CMD_SELECT &&
		   (options & (CURSOR_OPT_SCROLL | CURSOR_OPT_NO_SCROLL)) == 0;
}

bool
kluster_should_scroll(const PlannedStmt *planned)
{
	return planned->rowMarks == NIL && would_go_back(planned->planTree) &&
		   planned->planTree->plan_rows * planned->planTree->plan_width <= work_mem * 1024.0;
}
