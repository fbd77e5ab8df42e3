/* lock_ahead.c: reads rows before their turn, so that one request locks many. */
#include "postgres.h"

#include "executor/executor.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "base/assertion.h"
#include "read/locking/lock_ahead.h"
#include "read/scan.h"

#define MOST_BYTES (4 * 1024 * 1024)

struct KlusterRowQueue
{
	dlist_node link;
	MemoryContextCallback forget;
	PlanState *node;
	ExecProcNodeMtd read; /* the node's own function; NULL within a scan */
	KlusterLockStep step;
	TupleTableSlot *returned; /* of the node's kind, on which the expressions above it rely */
	bool has_ended;

	MemoryContext context; /* of all that follows */
	List *rows;			   /* HeapTuples */
	int taken;
	List *tables;			 /* the KlusterCandidates of these rows */
	KlusterCandidates *last; /* of the last one */
};

/* Those above the nodes of all running statements. */
static dlist_head queues = DLIST_STATIC_INIT(queues);

/* The partitions of one table must take turns to keep the order. Those of a join lock their rows one after the other. */
KlusterFoundRow *
kluster_queue_candidate(KlusterRowQueue *queue, KlusterCandidates *candidates, ItemPointer ctid)
{
	if (queue->last != candidates && queue->last != NULL && candidates->locker->is_ordered &&
		!candidates->locker->keeps_values)
		kluster_lock_wanted(queue->last);
	if (queue->last != candidates)
		queue->tables = list_append_unique_ptr(queue->tables, candidates);
	queue->last = candidates;
	return kluster_want_candidate(candidates, ctid);
}

static int
compare_tables(const ListCell *one, const ListCell *other)
{
	return (int) ((Scan *) ((KlusterCandidates *) lfirst(one))->scan->node->ss.ps.plan)->scanrelid -
		   (int) ((Scan *) ((KlusterCandidates *) lfirst(other))->scan->node->ss.ps.plan)->scanrelid;
}

static Size
add_row(KlusterRowQueue *queue, TupleTableSlot *row)
{
	MemoryContext caller = MemoryContextSwitchTo(queue->node->state->es_query_cxt);
	HeapTuple copy;

	if (queue->returned == NULL)
		queue->returned = ExecInitExtraTupleSlot(queue->node->state, row->tts_tupleDescriptor, row->tts_ops);
	MemoryContextSwitchTo(queue->context);
	copy = ExecCopySlotHeapTuple(row);
	copy->t_self = row->tts_tid;
	queue->rows = lappend(queue->rows, copy);
	queue->step.want(queue, row, queue->step.argument);
	MemoryContextSwitchTo(caller);
	return copy->t_len;
}

static void
fill(KlusterRowQueue *queue, ExecProcNodeMtd read)
{
	Size bytes = 0;
	ListCell *cell;

	foreach(cell, queue->tables)
		kluster_forget_wanted(lfirst(cell));
	if (queue->returned != NULL)
		ExecClearTuple(queue->returned);
	MemoryContextReset(queue->context);
	queue->rows = queue->tables = NIL;
	queue->last = NULL;
	queue->taken = 0;
	while (!queue->has_ended && list_length(queue->rows) < queue->step.most_rows && bytes < MOST_BYTES)
	{
		TupleTableSlot *row = read(queue->node);

		queue->has_ended = TupIsNull(row);
		if (!queue->has_ended)
			bytes += add_row(queue, row);
	}
	/* Two statements must not take the partitions in different orders. */
	list_sort(queue->tables, compare_tables);
	foreach(cell, queue->tables)
		kluster_lock_wanted(lfirst(cell));
}

TupleTableSlot *
kluster_next_queued(KlusterRowQueue *queue, ExecProcNodeMtd read)
{
	HeapTuple row;

	if (queue->taken == list_length(queue->rows))
		fill(queue, read);
	if (queue->rows == NIL)
	{
		/* The node may be started again. */
		queue->has_ended = false;
		return queue->returned;
	}
	row = list_nth(queue->rows, queue->taken++);
	ExecForceStoreHeapTuple(row, queue->returned, false);
	return queue->returned;
}

static TupleTableSlot *
next_row(PlanState *node)
{
	KlusterRowQueue *queue = NULL;
	dlist_iter at;

	dlist_foreach(at, &queues) if (dlist_container(KlusterRowQueue, link, at.cur)->node == node) queue =
		dlist_container(KlusterRowQueue, link, at.cur);
	KLUSTER_ASSERT(queue != NULL);
	for (;;)
	{
		TupleTableSlot *row =
			queue->step.want == NULL ? queue->read(node) : kluster_next_queued(queue, queue->read);

		if (TupIsNull(row) || queue->step.pass == NULL ||
			(row = queue->step.pass(row, queue->step.argument)) != NULL)
			return row;
		CHECK_FOR_INTERRUPTS();
	}
}

static KlusterRowQueue *
new_queue(PlanState *node, const KlusterLockStep *step)
{
	MemoryContext context = node->state->es_query_cxt;
	KlusterRowQueue *queue = MemoryContextAlloc(context, sizeof(KlusterRowQueue));

	*queue = (KlusterRowQueue){.node = node, .step = *step};
	queue->context = AllocSetContextCreate(context, "kluster rows to lock", ALLOCSET_DEFAULT_SIZES);
	return queue;
}

static void
forget(void *queue)
{
	dlist_delete(&((KlusterRowQueue *) queue)->link);
}

void
kluster_add_lock_step(PlanState *node, const KlusterLockStep *step)
{
	KlusterRowQueue *queue = new_queue(node, step);

	queue->read = node->ExecProcNodeReal;
	queue->forget = (MemoryContextCallback){forget, queue};
	dlist_push_tail(&queues, &queue->link);
	MemoryContextRegisterResetCallback(node->state->es_query_cxt, &queue->forget);
	ExecSetExecProcNode(node, next_row);
}

static void
want_scanned(KlusterRowQueue *queue, TupleTableSlot *row, void *candidates)
{
	(void) kluster_queue_candidate(queue, candidates, &row->tts_tid);
}

bool
kluster_lock_in_scans(PlanState *node)
{
	PlanState *below = IsA(node, ResultState) && node->qual == NULL && outerPlanState(node) != NULL
						   ? outerPlanState(node)
						   : node;
	PlanState **scans = IsA(below, AppendState) ? ((AppendState *) below)->appendplans : &below;
	int count = IsA(below, AppendState) ? ((AppendState *) below)->as_nplans : 1;

	for (int i = 0; i < count; i++)
		if (kluster_scan_in(scans[i]) == NULL || kluster_scan_in(scans[i])->candidates == NULL ||
			scans[i]->plan->qual != NIL || scans[i]->subPlan != NIL)
			return false;
	for (int i = 0; i < count; i++)
	{
		KlusterScan *scan = kluster_scan_in(scans[i]);

		scan->is_async = false;
		scan->candidates->queue = new_queue(scans[i], &(KlusterLockStep){KLUSTER_LOCKED_ROWS, want_scanned,
																		 NULL, scan->candidates});
		scan->candidates->queue->returned = scan->node->ss.ss_ScanTupleSlot;
	}
	return true;
}
