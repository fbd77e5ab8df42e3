/*
 * siblings.c: decides which scans share their requests, and starts the others of a MergeAppend in turns.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"

#include "read/joins/effects.h"
#include "read/joins/key_filter.h"
#include "read/joins/lookups.h"
#include "read/siblings/siblings.h"
#include "read/relation.h"
#include "read/scan.h"

/* The costs of a scan beyond its round trip. With more, a request of its own makes no difference, and its rows come faster. */
#define MOST_WORK 100

/* The same if the query may end before it needs the scan: about 40 rows. */
#define MOST_NEEDLESS_WORK 1

/* NULL if the child is no scan. A sort needs all rows of its scan for the first one. */
static KlusterScan *
scan_of(const MergeAppendState *merge, int child)
{
	const PlanState *node = merge->mergeplans[child];

	return kluster_scan_in(IsA(node, SortState) ? outerPlanState(node) : node);
}

/* Their values are computed for all before any is sent, so they must run no queries. */
static bool
has_plain_values(const ForeignScan *plan)
{
	KlusterEffects effects = kluster_expression_effects((Node *) plan->fdw_exprs);

	return !effects.is_volatile && !effects.runs_code && pull_paramids((Expr *) plan->fdw_exprs) == NULL;
}

/* An error would end the parts behind it too, although nobody may need the row that has caused it. */
static bool
can_share_request(const KlusterScan *scan)
{
	const ForeignScan *plan = (ForeignScan *) scan->node->ss.ps.plan;

	return scan->access == KLUSTER_READ && scan->lookups == NULL && !kluster_expects_keys(scan) &&
		   intVal(list_nth(plan->fdw_private, KLUSTER_SCAN_MAY_FAIL)) == 0 && has_plain_values(plan) &&
		   (scan->portions == NULL || scan->merge != NULL || plan->scan.plan.qual == NIL);
}

static bool
has_little_work(const KlusterScan *scan, bool may_stop)
{
	Path empty;

	if (scan->merge != NULL && (scan->portions != NULL || strstr(scan->query->sql, " LIMIT ") != NULL))
		return true;
	kluster_cost(&empty, 0, 0);
	return scan->node->ss.ps.plan->total_cost - empty.total_cost <=
		   (may_stop && scan->merge == NULL ? MOST_NEEDLESS_WORK : MOST_WORK);
}

/* All or none, because the rows of a large scan would have to be stored locally when the others need its connection. */
static bool
join_siblings(List *scans, const PartitionPruneState *pruning, bool may_stop)
{
	const ListCell *cell;

	if (list_length(scans) < 2 || (pruning != NULL && pruning->do_exec_prune) ||
		kluster_lookup_batch_size() == 1)
		return false;
	foreach(cell, scans)
		if (lfirst(cell) == NULL || !has_little_work(lfirst(cell), may_stop) ||
			!can_share_request(lfirst(cell)))
			return false;
	foreach(cell, scans)
	{
		KlusterScan *scan = lfirst(cell);

		scan->siblings = scans;
		scan->is_async = false;
	}
	return true;
}

static void
join_merged(MergeAppendState *merge)
{
	List *scans = NIL;

	for (int i = 0; i < merge->ms_nplans; i++)
		if (scan_of(merge, i) != NULL)
		{
			scan_of(merge, i)->merge = merge;
			scans = lappend(scans, scan_of(merge, i));
		}
	(void) join_siblings(scans, merge->ms_prune_state, true);
}

/*
 * Only the children that need not wait for each other (async.c). Their answers are on their way after the first one has started, so the
 * Append reads them in turn. Otherwise it would compute a row of each before it returns one.
 */
static void
join_appended(AppendState *append, bool may_stop)
{
	List *scans = NIL;

	for (int i = -1; (i = bms_next_member(append->as_asyncplans, i)) >= 0;)
		scans = lappend(scans, kluster_scan_in(append->appendplans[i]));
	if (!join_siblings(scans, append->as_prune_state, may_stop))
		return;
	append->as_valid_subplans = bms_add_members(append->as_valid_subplans, append->as_asyncplans);
	append->as_asyncplans = append->as_valid_asyncplans = NULL;
	append->as_nasyncplans = append->as_nasyncremain = 0;
	append->as_syncdone = false;
}

typedef struct Parent
{
	const PlanState *node; /* NULL: the client */
	bool may_stop;		   /* before it has all rows of its outer child */
} Parent;

static bool
find_siblings(PlanState *node, void *context)
{
	const Parent *parent = context;
	bool may_stop = parent->may_stop || (parent->node != NULL && node != outerPlanState(parent->node));
	Parent own = {node, IsA(node, LimitState) || (may_stop && !kluster_reads_all_first(node))};

	if (IsA(node, MergeAppendState))
		join_merged((MergeAppendState *) node);
	else if (IsA(node, AppendState))
		join_appended((AppendState *) node, may_stop);
	return planstate_tree_walker(node, find_siblings, &own);
}

void
kluster_find_siblings(QueryDesc *query)
{
	MemoryContext caller = MemoryContextSwitchTo(query->estate->es_query_cxt);

	(void) find_siblings(query->planstate, &(Parent){NULL, kluster_may_stop_early(query)});
	MemoryContextSwitchTo(caller);
}

/* A statement waits for the one before it on its connection. So each round starts one for every shard. */
void
kluster_start_merge(MergeAppendState *merge)
{
	/* A scan in portions resets the memory of its row when it starts. */
	MemoryContext caller = MemoryContextSwitchTo(merge->ps.state->es_query_cxt);
	List *waiting = NIL;

	for (int i = -1; (i = bms_next_member(merge->ms_valid_subplans, i)) >= 0;)
		if (scan_of(merge, i) != NULL)
			waiting = lappend(waiting, scan_of(merge, i));
	while (waiting != NIL)
	{
		List *busy = NIL;
		ListCell *cell;

		CHECK_FOR_INTERRUPTS();
		foreach(cell, waiting)
		{
			KlusterScan *scan = lfirst(cell);

			if (list_member_oid(busy, scan->shard))
				continue;
			busy = lappend_oid(busy, scan->shard);
			waiting = foreach_delete_current(waiting, cell);
			MemoryContextSwitchTo(caller);
			kluster_start_ahead(scan);
			MemoryContextSwitchTo(merge->ps.state->es_query_cxt);
		}
		list_free(busy);
	}
	MemoryContextSwitchTo(caller);
}
