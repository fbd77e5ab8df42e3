/*
 * cursor.c: a cursor returns the rows as they were when it was opened.
 *
 * PostgreSQL reads with the snapshot of that moment. A shard takes its snapshot when the statement begins, so
 * the statement is sent at once and not with the first FETCH. Rows that a cursor looks up later are not part
 * of this snapshot. So the cursor is read to its end before its own transaction changes such a table.
 *
 * Such early work is done for the holder of the cursor: the code that has last opened or fetched it, or its caller once it has returned.
 * Another reader gets the result only if it does not depend on the difference (expressions/reliance.h).
 *
 * PostgreSQL can go back in its own tables, also with a cursor that was not declared with SCROLL. Rows of a shard must be
 * kept for this, which is done only if they are few.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "commands/portalcmds.h"
#include "executor/executor.h"
#include "lib/ilist.h"
#include "miscadmin.h"
#include "optimizer/planmain.h"
#include "tcop/pquery.h"
#include "utils/memutils.h"
#include "utils/portal.h"
#include "utils/snapmgr.h"

#include "base/assertion.h"
#include "base/settings.h"
#include "read/consistent_read.h"
#include "read/cursor.h"
#include "read/joins/effects.h"
#include "read/own_changes.h"
#include "read/read_ahead.h"
#include "read/scan.h"
#include "remote/statements/result.h"

/* Has held a cursor before a function that it called has fetched from it. */
typedef struct Lender
{
	KlusterSurroundings surroundings;
	int depth;
	struct Lender *outer;
} Lender;

typedef struct Cursor
{
	dlist_node link;
	Portal portal;
	QueryDesc *query;
	bool calls_stable; /* functions, which can read any table */
	bool calls_volatile;
	bool lacks_snapshots;
	bool is_finished;
	bool is_fetched;
	bool is_left_behind; /* a function of another user has begun to read it, and nobody since */
	KlusterSurroundings holder;
	Lender *lender;
	Oid role;				  /* of the session, when the holder got it */
	int depth;				  /* of the holder */
	KlusterReliance reliance; /* of the rows that were read ahead */
	KlusterReliance end;	  /* of the fact that no further row follows them */
	MemoryContextCallback forget;
} Cursor;

static dlist_head cursors = DLIST_STATIC_INIT(cursors);

/* The running functions that can have a user or settings of their own. */
static int depth = 0;

/* PostgreSQL gives no name to the portal of a plain statement, which is read at once. */
bool
kluster_opens_cursor(void)
{
	return ActivePortal != NULL && ActivePortal->status == PORTAL_DEFINED && ActivePortal->name[0] != '\0';
}

static void
forget(void *argument)
{
	dlist_delete(&((Cursor *) argument)->link);
}

static void
set_holder(Cursor *cursor, KlusterSurroundings holder)
{
	List *scans = kluster_scans_of(cursor->query->estate);
	ListCell *cell;

	cursor->holder = holder;
	foreach(cell, scans)
		((KlusterScan *) lfirst(cell))->surroundings = holder;
	list_free(scans);
}

static void
hand_over(Cursor *cursor, KlusterSurroundings holder)
{
	/* The level of a savepoint ends before its function does. */
	if (depth <= cursor->depth)
		holder.level = Min(holder.level, cursor->holder.level);
	else
	{
		Lender *lender = MemoryContextAlloc(cursor->query->estate->es_query_cxt, sizeof(Lender));

		*lender = (Lender){cursor->holder, cursor->depth, cursor->lender};
		cursor->lender = lender;
	}
	cursor->depth = depth;
	cursor->role = GetOuterUserId();
	set_holder(cursor, holder);
}

/* By DECLARE or OPEN, and not that of a loop or a driver. */
static bool
is_explicit(const Cursor *cursor)
{
	return (cursor->portal->cursorOptions & CURSOR_OPT_FAST_PLAN) != 0;
}

/* A function may have opened it for its caller, unless it is that of a loop. SET ROLE may be for the next FETCH, or end before it. */
static bool
is_reader_known(const Cursor *cursor)
{
	return cursor->role == GetOuterUserId() &&
		   (cursor->depth == 0 || cursor->is_fetched || !is_explicit(cursor));
}

static KlusterReliance
reliance_of(const Cursor *cursor)
{
	return kluster_reliance_of(kluster_coming_expressions(cursor->query->planstate, cursor->is_fetched));
}

/* The columns of the result do not decide how many rows it has, unless they return sets. */
static KlusterReliance
reliance_of_end(const Cursor *cursor)
{
	PlanState *top = cursor->query->planstate;
	List *expressions = kluster_coming_expressions(top, cursor->is_fetched);

	return kluster_reliance_of(
		IsA(top, ProjectSetState) ? expressions : list_delete_ptr(expressions, top->plan->targetlist));
}

static Cursor *
note(QueryDesc *query, KlusterCalls calls)
{
	Cursor *cursor = MemoryContextAllocZero(query->estate->es_query_cxt, sizeof(Cursor));

	cursor->portal = ActivePortal;
	cursor->query = query;
	cursor->calls_stable = calls.stables > 0;
	cursor->calls_volatile = calls.volatiles > 0;
	cursor->holder = kluster_surroundings();
	cursor->role = GetOuterUserId();
	cursor->depth = depth;
	dlist_push_tail(&cursors, &cursor->link);
	cursor->forget.func = forget;
	cursor->forget.arg = cursor;
	MemoryContextRegisterResetCallback(query->estate->es_query_cxt, &cursor->forget);
	return cursor;
}

/* Does it keep the rows of the node below, and go back in them by itself? */
static bool
keeps_rows(const PlanState *node)
{
	return IsA(node, MaterialState) || IsA(node, SortState);
}

static bool
can_read_ahead(Portal portal)
{
	return (portal->cursorOptions & CURSOR_OPT_SCROLL) == 0 || keeps_rows(portal->queryDesc->planstate);
}

/*
 * Other cursors that go back need the portal's own store. PostgreSQL fills that at the commit for cursors WITH HOLD and
 * for the loops of PL/pgSQL, and expects it to be empty until then.
 */
static bool
can_finish(const Cursor *cursor)
{
	Portal portal = cursor->portal;

	return !cursor->is_finished && portal->status == PORTAL_READY && portal->queryDesc == cursor->query &&
		   (!portal->atEnd || (portal->cursorOptions & CURSOR_OPT_SCROLL) != 0) &&
		   (can_read_ahead(portal) ||
			(!portal->portalPinned && (portal->cursorOptions & CURSOR_OPT_HOLD) == 0));
}

static void
read_ahead(PlanState *top)
{
	if (!keeps_rows(top))
		kluster_read_ahead(top);
	else if (!(IsA(top, SortState) ? ((SortState *) top)->sort_Done
								   : ((MaterialState *) top)->eof_underlying))
		kluster_read_ahead(outerPlanState(top));
}

/* Can its scans find their rows outside of the transaction (own_changes.h)? It has no snapshot there, so not if the user has asked for one. */
static bool
can_read_outside(const Cursor *cursor)
{
	ListCell *cell;

	foreach(cell, cursor->query->plannedstmt->rtable)
		if (kluster_is_changed_before(lfirst_node(RangeTblEntry, cell)->relid,
									  cursor->query->snapshot->curcid))
			return false;
	return !IsolationUsesXactSnapshot() && kluster_consistent_reads != KLUSTER_CONSISTENT_ON;
}

/* Also by nextval() and the like, which use no tables. */
static bool
has_effects(const Cursor *cursor)
{
	return cursor->calls_volatile || kluster_node_effects(cursor->query->planstate).is_volatile;
}

/* Volatile functions should run in their turn. */
static bool
keeps_its_turn(const Cursor *cursor)
{
	return has_effects(cursor) && can_read_outside(cursor) &&
		   !(cursor->calls_stable && kluster_has_changes_before(cursor->query->snapshot->curcid));
}

/* Rows for the wrong user would be of no use. The usual change is for a log, which the functions of the cursor do not read. */
static bool
awaits_reader(const Cursor *cursor, const List *changed)
{
	/* Its holder may know nothing of it, and lack the rights that its functions need. */
	bool may_be_forgotten = cursor->is_left_behind && cursor->calls_stable;
	KlusterReliance reliance;

	if ((is_reader_known(cursor) && !may_be_forgotten) ||
		(kluster_repeats_scans(cursor->query->estate, changed) && !can_read_outside(cursor)))
		return false;
	reliance = reliance_of(cursor);
	/* Nothing would keep another reader from the portal's own store. */
	if (!can_read_ahead(cursor->portal) && cursor->holder.user != GetOuterUserId())
		return reliance.on_user;
	return reliance.on_user && !kluster_would_lose_rows(&reliance, changed, cursor->query->snapshot->curcid);
}

/* A cursor that locks must lock only the rows that are fetched. */
static Cursor *
next_to_finish(const List *changed)
{
	dlist_iter at;

	dlist_foreach(at, &cursors)
	{
		Cursor *cursor = dlist_container(Cursor, link, at.cur);

		if (can_finish(cursor) && !keeps_its_turn(cursor) && !kluster_locks_rows(cursor->query->estate) &&
			(cursor->calls_stable || kluster_repeats_scans(cursor->query->estate, changed)) &&
			!awaits_reader(cursor, changed))
			return cursor;
	}
	return NULL;
}

/* In the surroundings that a FETCH would have. */
static void
read_rest(Portal portal)
{
	Portal caller = ActivePortal;
	ResourceOwner owner = CurrentResourceOwner;
	MemoryContext context = PortalContext;

	MarkPortalActive(portal);
	PG_TRY();
	{
		ActivePortal = portal;
		CurrentResourceOwner = portal->resowner;
		PortalContext = portal->portalContext;
		PushActiveSnapshot(portal->queryDesc->snapshot);
		portal->queryDesc->estate->es_direction = ForwardScanDirection;
		read_ahead(portal->queryDesc->planstate);
		PopActiveSnapshot();
		portal->status = PORTAL_READY;
	}
	PG_FINALLY();
	{
		if (portal->status != PORTAL_READY)
			MarkPortalFailed(portal);
		ActivePortal = caller;
		CurrentResourceOwner = owner;
		PortalContext = context;
	}
	PG_END_TRY();
}

static void
finish(void *argument)
{
	Cursor *cursor = argument;
	Portal portal = cursor->portal;

	if (can_read_ahead(portal))
	{
		MemoryContext caller;

		read_rest(portal);
		caller = MemoryContextSwitchTo(cursor->query->estate->es_query_cxt);
		cursor->reliance = reliance_of(cursor);
		cursor->end = reliance_of_end(cursor);
		MemoryContextSwitchTo(caller);
	}
	else
	{
		PortalCreateHoldStore(portal);
		PersistHoldablePortal(portal);
	}
}

void
kluster_fetch_cursor(const QueryDesc *query)
{
	dlist_iter at;

	dlist_foreach(at, &cursors)
	{
		Cursor *cursor = dlist_container(Cursor, link, at.cur);

		if (cursor->query != query)
			continue;
		if (!cursor->portal->atEnd)
			kluster_require_to_hold(kluster_has_returned_all(query->planstate) ? &cursor->end
																			   : &cursor->reliance);
		cursor->is_fetched = true;
		cursor->is_left_behind = false;
		if (cursor->depth != depth || cursor->holder.user != GetUserId())
			hand_over(cursor, kluster_surroundings());
	}
}

void
kluster_end_fetch(const QueryDesc *query)
{
	if (ActivePortal != NULL && ActivePortal->queryDesc == query &&
		ActivePortal->createLevel < GetCurrentTransactionNestLevel())
		kluster_keep_rows_above(ActivePortal->resowner, ActivePortal->createLevel);
}

/* When the function of its holder ends. Only a FETCH takes a cursor out of a restricted operation. */
static KlusterSurroundings
next_holder(Cursor *cursor, FmgrHookEventType event)
{
	Lender *lender = cursor->lender;
	/* After an error, only the rollback brings the user of the caller back. */
	KlusterSurroundings next = event == FHET_END ? kluster_surroundings()
							   : lender != NULL	 ? lender->surroundings
												 : cursor->holder;

	if (lender != NULL && lender->depth == depth)
	{
		cursor->lender = lender->outer;
		pfree(lender);
	}
	if ((cursor->holder.context & ~next.context & SECURITY_RESTRICTED_OPERATION) != 0)
		return (KlusterSurroundings){cursor->holder.user, cursor->holder.context, next.level};
	return next;
}

void
kluster_follow_call(FmgrHookEventType event)
{
	dlist_iter at;

	depth += event == FHET_START ? 1 : -1;
	KLUSTER_ASSERT(depth >= 0);
	dlist_foreach(at, &cursors)
	{
		Cursor *cursor = dlist_container(Cursor, link, at.cur);

		if (cursor->depth <= depth)
			continue;
		cursor->is_left_behind |= event == FHET_END && cursor->is_fetched && cursor->lender == NULL &&
								  cursor->holder.user != GetUserId();
		hand_over(cursor, next_holder(cursor, event));
		if (event == FHET_END && !cursor->is_fetched && !cursor->is_finished &&
			cursor->portal->status == PORTAL_READY)
			kluster_open_cursor(cursor->query->estate, is_reader_known(cursor));
	}
}

void
kluster_commit_cursor_level(void)
{
	int outer = dlist_is_empty(&cursors) ? 0 : kluster_surroundings().level - 1;
	dlist_iter at;

	dlist_foreach(at, &cursors)
	{
		Cursor *cursor = dlist_container(Cursor, link, at.cur);

		if (cursor->holder.level > outer)
			set_holder(cursor, (KlusterSurroundings){cursor->holder.user, cursor->holder.context, outer});
	}
}

void
kluster_finish_cursors(Oid relid)
{
	List *changed;
	Cursor *cursor;

	if (dlist_is_empty(&cursors))
		return;
	changed = list_make1_oid(relid);
	while ((cursor = next_to_finish(changed)) != NULL)
	{
		/* The memory of the cursor can end with its query. */
		KlusterSurroundings surroundings = cursor->holder;
		uint64 changes = kluster_noted_changes();

		cursor->is_finished = true;
		kluster_run_in(&surroundings, finish, cursor);
		/* They were made for rows that may never be fetched. */
		if (kluster_noted_changes() != changes)
			kluster_refuse_own_changes(relid);
	}
}

static bool
looks_up_rows(const Cursor *cursor)
{
	ListCell *cell;

	foreach(cell, kluster_scans_of(cursor->query->estate))
	{
		const KlusterScan *scan = lfirst(cell);

		if (scan->repeats ||
			(scan->result == NULL && !scan->done && !bms_is_empty(scan->node->ss.ps.plan->allParam)))
			return true;
	}
	return false;
}

void
kluster_keep_cursor_rows(const EState *estate)
{
	dlist_iter at;

	dlist_foreach(at, &cursors)
	{
		Cursor *cursor = dlist_container(Cursor, link, at.cur);

		if (estate == NULL ? !cursor->lacks_snapshots : cursor->query->estate != estate)
			continue;
		cursor->lacks_snapshots = false;
		if (!is_explicit(cursor) || !can_finish(cursor) || !can_read_ahead(cursor->portal) ||
			cursor->calls_stable || has_effects(cursor) || !looks_up_rows(cursor) ||
			awaits_reader(cursor, NIL))
			continue;
		cursor->is_finished = true;
		kluster_run_in(&cursor->holder, finish, cursor);
	}
}

/* The names of the cursors WITH HOLD that this transaction has opened, in its memory. */
static List *held = NIL;

static void
forget_held(void *argument)
{
	held = NIL;
}

static void
note_held(const char *name)
{
	static MemoryContextCallback end = {forget_held, NULL};
	MemoryContext caller = MemoryContextSwitchTo(TopTransactionContext);

	if (held == NIL)
		MemoryContextRegisterResetCallback(TopTransactionContext, &end);
	held = lappend(held, pstrdup(name));
	MemoryContextSwitchTo(caller);
}

void
kluster_abort_held_cursors(void)
{
	ListCell *cell;

	foreach(cell, held)
	{
		Portal portal = GetPortalByName(lfirst(cell));

		/* The cursor of a loop may have got the name later. */
		if (portal == NULL || portal->createSubid != InvalidSubTransactionId || portal->autoHeld)
			continue;
		/* PostgreSQL drops it with the other cursors of the transaction. Its query has ended already. */
		portal->createSubid = TopSubTransactionId;
		portal->cleanup = NULL;
	}
}

void
kluster_start_cursor(QueryDesc *query, KlusterCalls calls)
{
	if (query->operation == CMD_SELECT && kluster_opens_cursor())
	{
		Cursor *cursor = note(query, calls);

		if ((ActivePortal->cursorOptions & CURSOR_OPT_HOLD) != 0)
			note_held(ActivePortal->name);
		kluster_open_cursor(query->estate, is_reader_known(cursor));
		if (is_explicit(cursor))
			cursor->lacks_snapshots = !kluster_hold_moment(query->estate);
	}
}

/* Could PostgreSQL go back if the rows were in its own tables? */
static bool
would_go_back(const Plan *plan)
{
	if (IsA(plan, ForeignScan))
		return true;
	if (IsA(plan, SubqueryScan))
		return would_go_back(((const SubqueryScan *) plan)->subplan);
	if (IsA(plan, Append) || IsA(plan, MergeAppend))
		return would_go_back(linitial(IsA(plan, Append) ? ((const Append *) plan)->appendplans
														: ((const MergeAppend *) plan)->mergeplans));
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

void
kluster_prepare_to_go_back(PlannedStmt *planned, int options)
{
	Plan *top = planned->planTree;
	bool may_read_shards = planned->invalItems != NIL;
	ListCell *cell;

	if ((options & (CURSOR_OPT_FAST_PLAN | CURSOR_OPT_NO_SCROLL)) != CURSOR_OPT_FAST_PLAN ||
		planned->rowMarks != NIL || IsA(top, Material) || IsA(top, Sort) || !ExecSupportsBackwardScan(top))
		return;
	foreach(cell, planned->rtable)
	{
		const RangeTblEntry *table = lfirst(cell);

		/* WHERE CURRENT OF needs the position of its scan. */
		if (table->relkind == RELKIND_RELATION && table->relid >= FirstNormalObjectId)
			return;
		may_read_shards |= table->relkind == RELKIND_FOREIGN_TABLE;
	}
	if (may_read_shards)
		planned->planTree = materialize_finished_plan(top);
}
