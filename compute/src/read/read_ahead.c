/*
 * read_ahead.c: replaces the function of a plan's node by one that returns kept rows.
 */
#include "postgres.h"

#include "executor/executor.h"
#include "lib/ilist.h"
#include "miscadmin.h"
#include "utils/tuplestore.h"

#include "base/assertion.h"
#include "read/read_ahead.h"

typedef struct Ahead
{
	dlist_node link;
	PlanState *node;
	ExecProcNodeMtd next_row; /* the node's own function */
	Tuplestorestate *rows;	  /* NULL: not read yet */
	int64 taken;			  /* of these rows */
	TupleTableSlot *kept;	  /* NULL: there are no rows */
	TupleTableSlot *returned; /* of the node's kind, on which the expressions above it rely */
	MemoryContextCallback forget;
} Ahead;

/* Of all running statements. */
static dlist_head nodes = DLIST_STATIC_INIT(nodes);

static Ahead *
find(const PlanState *node)
{
	dlist_iter at;

	dlist_foreach(at, &nodes)
	{
		Ahead *ahead = dlist_container(Ahead, link, at.cur);

		if (ahead->node == node)
			return ahead;
	}
	return NULL;
}

static void
forget(void *argument)
{
	dlist_delete(&((Ahead *) argument)->link);
}

static void
read_all(Ahead *ahead)
{
	EState *estate = ahead->node->state;
	MemoryContext caller = MemoryContextSwitchTo(estate->es_query_cxt);

	KLUSTER_ASSERT(ahead->rows == NULL);
	ahead->rows = tuplestore_begin_heap(false, false, work_mem);
	for (;;)
	{
		TupleTableSlot *row = ahead->next_row(ahead->node);

		if (TupIsNull(row))
			break;
		if (ahead->kept == NULL)
		{
			ahead->kept = ExecInitExtraTupleSlot(estate, row->tts_tupleDescriptor, &TTSOpsMinimalTuple);
			ahead->returned = ExecInitExtraTupleSlot(estate, row->tts_tupleDescriptor, row->tts_ops);
		}
		tuplestore_puttupleslot(ahead->rows, row);
		ResetPerTupleExprContext(estate);
		CHECK_FOR_INTERRUPTS();
	}
	MemoryContextSwitchTo(caller);
}

static TupleTableSlot *
next_kept_row(PlanState *node)
{
	Ahead *ahead = find(node);

	if (ahead->rows == NULL)
		read_all(ahead);
	if (ahead->kept == NULL || !tuplestore_gettupleslot(ahead->rows, true, false, ahead->kept))
		return NULL;
	ahead->taken++;
	return ExecCopySlot(ahead->returned, ahead->kept);
}

/* The temporary file must be closed while its resource owner exists. After an error the owner closes it. */
static void
end_rows(Datum argument)
{
	Ahead *ahead = (Ahead *) DatumGetPointer(argument);

	if (ahead->rows != NULL)
		tuplestore_end(ahead->rows);
}

void
kluster_read_ahead_at_start(PlanState *node)
{
	Ahead *ahead;

	if (find(node) != NULL)
		return;
	ahead = MemoryContextAlloc(node->state->es_query_cxt, sizeof(Ahead));
	*ahead = (Ahead){.node = node, .next_row = node->ExecProcNodeReal, .forget = {forget, ahead}};
	dlist_push_tail(&nodes, &ahead->link);
	MemoryContextRegisterResetCallback(node->state->es_query_cxt, &ahead->forget);
	RegisterExprContextCallback(CreateExprContext(node->state), end_rows, PointerGetDatum(ahead));
	ExecSetExecProcNode(node, next_kept_row);
}

bool
kluster_has_returned_all(const PlanState *node)
{
	const Ahead *ahead = find(node);

	return ahead != NULL && ahead->rows != NULL && ahead->taken == tuplestore_tuple_count(ahead->rows);
}

void
kluster_read_ahead(PlanState *node)
{
	kluster_read_ahead_at_start(node);
	if (find(node)->rows == NULL)
		read_all(find(node));
}

bool
kluster_is_read_ahead(const PlanState *node)
{
	return find(node) != NULL;
}
