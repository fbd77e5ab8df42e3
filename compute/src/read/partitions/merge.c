/*
 * merge.c: finds the scans of a MergeAppend, and starts them in turns.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "nodes/nodeFuncs.h"

#include "read/partitions/merge.h"
#include "read/scan.h"

/* NULL if the child is no scan. A sort needs all rows of its scan for the first one. */
static KlusterScan *
scan_of(const MergeAppendState *merge, int child)
{
	const PlanState *node = merge->mergeplans[child];

	return kluster_scan_in(IsA(node, SortState) ? outerPlanState(node) : node);
}

static bool
find_merges(PlanState *node, void *context)
{
	MergeAppendState *merge = (MergeAppendState *) node;

	for (int i = 0; IsA(node, MergeAppendState) && i < merge->ms_nplans; i++)
		if (scan_of(merge, i) != NULL)
			scan_of(merge, i)->merge = merge;
	return planstate_tree_walker(node, find_merges, context);
}

void
kluster_find_merges(PlanState *top)
{
	(void) find_merges(top, NULL);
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
