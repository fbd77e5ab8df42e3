/*
 * row_buffer.c: replaces the function of a node by one that reads its rows in batches.
 */
#include "postgres.h"

#include "executor/executor.h"
#include "lib/ilist.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "utils/datum.h"
#include "utils/memutils.h"

#include "base/assertion.h"
#include "base/settings.h"
#include "read/joins/effects.h"
#include "read/joins/row_buffer.h"
#include "read/scan.h"

/* With more values than this, MySQL may have too little memory to plan the ranges of an index, and reads the table. */
#define MOST_ROWS 4000

/* The first batch if not all rows may be needed, and the factor for each further one. */
#define FIRST_ROWS 8
#define GROWTH 4

/* Rows that could raise an error are read ahead only for a query that has already used so many. */
#define CAREFUL_ROWS 100

/* The rows that expressions can refer to. */
typedef enum Input
{
	INPUT_SCAN,
	INPUT_OUTER,
	INPUT_INNER,
	INPUTS
} Input;

typedef struct Tuple
{
	ItemPointerData tid;
	Oid table;
	Datum *values;
	bool *nulls;
} Tuple;

typedef struct Row
{
	Tuple inputs[INPUTS];
} Row;

struct KlusterRowBuffer
{
	dlist_node link;
	PlanState *node;
	KlusterBufferKind kind;
	KlusterDemand demand;
	ExecProcNodeMtd next_row; /* the node's own function */
	MemoryContextCallback forget;

	/* What the node does in place of its projection and its filter while it is read ahead. */
	ProjectionInfo *no_projection;
	ExprState *early_filter;
	TupleTableSlot *own_inputs[INPUTS]; /* as the node has left them */

	TupleTableSlot *given[INPUTS]; /* NULL: the node has no such input */
	TupleTableSlot *peeked[INPUTS];
	MemoryContext memory;
	List *rows;
	int next;
	int size;	 /* of the last batch; 0: there was none since the start */
	uint64 used; /* rows since the start */
	uint64 turn;
	bool has_ended;
	bool is_reading;
	bool is_watching; /* for a new start */
};

/* Of all running statements; the one that was used last comes first. */
static dlist_head buffers = DLIST_STATIC_INIT(buffers);

static uint64 turns = 0;

static KlusterRowBuffer *
find(const PlanState *node, bool has_result_rows)
{
	dlist_iter at;

	dlist_foreach(at, &buffers)
	{
		KlusterRowBuffer *buffer = dlist_container(KlusterRowBuffer, link, at.cur);

		if (buffer->node == node && (buffer->kind == KLUSTER_RESULT_ROWS) == has_result_rows)
		{
			dlist_move_head(&buffers, &buffer->link);
			return buffer;
		}
	}
	return NULL;
}

static void
forget(void *argument)
{
	dlist_delete(&((KlusterRowBuffer *) argument)->link);
}

static TupleTableSlot **
input_of(ExprContext *context, Input input)
{
	return input == INPUT_SCAN	  ? &context->ecxt_scantuple
		   : input == INPUT_OUTER ? &context->ecxt_outertuple
								  : &context->ecxt_innertuple;
}

/* ExecReScan() has no hook, but it calls these functions of the node. An aggregate does the same for each group. */
static void
start_again(Datum argument)
{
	KlusterRowBuffer *buffer = (KlusterRowBuffer *) DatumGetPointer(argument);

	buffer->is_watching = false;
	if (buffer->is_reading)
		return;
	buffer->rows = NIL;
	buffer->next = buffer->size = 0;
	buffer->used = 0;
	buffer->has_ended = false;
}

int
kluster_lookup_batch_size(void)
{
	return Min(kluster_batch_size, MOST_ROWS);
}

static int
next_size(const KlusterRowBuffer *buffer)
{
	const LimitState *limit = buffer->demand.limit;
	double size = FIRST_ROWS;

	if (!buffer->demand.is_partial)
		return kluster_lookup_batch_size();
	if (buffer->demand.may_fail && buffer->used < CAREFUL_ROWS)
		return 1;
	/* Not more than these: a sort below the limit has kept no others, and raises an error if it is asked for them. */
	if (limit != NULL && !limit->noCount && (double) limit->count + limit->offset > buffer->used)
		size = (double) limit->count + limit->offset - buffer->used;
	else if (buffer->size > 1)
		size = buffer->size * GROWTH;
	return (int) Max(1, Min(size, kluster_lookup_batch_size()));
}

/* Expressions can read a virtual slot whatever kind they were prepared for. */
static void
make_slots(KlusterRowBuffer *buffer, Input input, TupleDesc columns)
{
	EState *estate = buffer->node->state;
	MemoryContext caller = MemoryContextSwitchTo(estate->es_query_cxt);

	columns = CreateTupleDescCopy(columns);
	buffer->given[input] = ExecInitExtraTupleSlot(estate, columns, &TTSOpsVirtual);
	buffer->peeked[input] = ExecInitExtraTupleSlot(estate, columns, &TTSOpsVirtual);
	MemoryContextSwitchTo(caller);
}

static void
keep(KlusterRowBuffer *buffer, Row *row, Input input, TupleTableSlot *slot)
{
	TupleDesc columns = slot->tts_tupleDescriptor;
	Tuple *tuple = &row->inputs[input];

	if (buffer->given[input] == NULL)
		make_slots(buffer, input, columns);
	slot_getallattrs(slot);
	tuple->tid = slot->tts_tid;
	tuple->table = slot->tts_tableOid;
	tuple->values = palloc((sizeof(Datum) + sizeof(bool)) * columns->natts);
	tuple->nulls = memcpy(tuple->values + columns->natts, slot->tts_isnull, sizeof(bool) * columns->natts);
	for (int i = 0; i < columns->natts; i++)
		tuple->values[i] = tuple->nulls[i]
							   ? (Datum) 0
							   : datumCopy(slot->tts_values[i], TupleDescAttr(columns, i)->attbyval,
										   TupleDescAttr(columns, i)->attlen);
}

static void
read_rows(KlusterRowBuffer *buffer)
{
	PlanState *node = buffer->node;

	while (list_length(buffer->rows) < buffer->size &&
		   (buffer->rows == NIL || MemoryContextMemAllocated(buffer->memory, false) < work_mem * (Size) 1024))
	{
		TupleTableSlot *result = buffer->next_row(node);
		MemoryContext caller;
		Row *row;

		if (TupIsNull(result))
		{
			/* A partition that is read beside others may have more rows later. */
			buffer->has_ended = kluster_scan_in(node) == NULL || !kluster_scan_in(node)->later;
			return;
		}
		caller = MemoryContextSwitchTo(buffer->memory);
		row = palloc0(sizeof(Row));
		if (buffer->kind == KLUSTER_RESULT_ROWS)
			keep(buffer, row, INPUT_OUTER, result);
		for (Input input = 0; buffer->kind != KLUSTER_RESULT_ROWS && input < INPUTS; input++)
			if (*input_of(node->ps_ExprContext, input) != NULL)
				keep(buffer, row, input, *input_of(node->ps_ExprContext, input));
		buffer->rows = lappend(buffer->rows, row);
		MemoryContextSwitchTo(caller);
	}
}

static bool
has_join_filter(const PlanState *node)
{
	return (IsA(node, NestLoopState) || IsA(node, HashJoinState) || IsA(node, MergeJoinState)) &&
		   ((Join *) node->plan)->jointype == JOIN_INNER && node->plan->qual == NIL &&
		   ((Join *) node->plan)->joinqual != NIL;
}

List *
kluster_filter_of(const PlanState *node)
{
	return has_join_filter(node) ? ((Join *) node->plan)->joinqual : node->plan->qual;
}

static ExprState **
place_of_filter(PlanState *node)
{
	return has_join_filter(node) ? &((JoinState *) node)->joinqual : &node->qual;
}

static void
read_inputs(KlusterRowBuffer *buffer)
{
	PlanState *node = buffer->node;
	ProjectionInfo *projection = node->ps_ProjInfo;
	ExprState **place = place_of_filter(node);
	ExprState *filter = *place;

	for (Input input = 0; input < INPUTS; input++)
		*input_of(node->ps_ExprContext, input) = buffer->own_inputs[input];
	node->ps_ProjInfo = projection == NULL ? NULL : buffer->no_projection;
	*place = buffer->kind == KLUSTER_BEFORE_FILTER ? buffer->early_filter : filter;
	read_rows(buffer);
	node->ps_ProjInfo = projection;
	*place = filter;
	for (Input input = 0; input < INPUTS; input++)
		buffer->own_inputs[input] = *input_of(node->ps_ExprContext, input);
}

static void
read_batch(KlusterRowBuffer *buffer)
{
	MemoryContextReset(buffer->memory);
	buffer->rows = NIL;
	buffer->next = 0;
	buffer->size = next_size(buffer);
	buffer->is_reading = true;
	if (buffer->kind == KLUSTER_RESULT_ROWS)
		read_rows(buffer);
	else
		read_inputs(buffer);
	buffer->is_reading = false;
	if (!buffer->is_watching)
		RegisterExprContextCallback(buffer->node->ps_ExprContext, start_again, PointerGetDatum(buffer));
	buffer->is_watching = true;
}

/* `context`: NULL if the caller uses the slots itself. */
static void
show(const Row *row, TupleTableSlot **slots, ExprContext *context)
{
	for (Input input = 0; input < INPUTS; input++)
	{
		const Tuple *tuple = &row->inputs[input];
		TupleTableSlot *slot = slots[input];

		if (tuple->values == NULL)
			continue;
		ExecClearTuple(slot);
		memcpy(slot->tts_values, tuple->values, sizeof(Datum) * slot->tts_tupleDescriptor->natts);
		memcpy(slot->tts_isnull, tuple->nulls, sizeof(bool) * slot->tts_tupleDescriptor->natts);
		ExecStoreVirtualTuple(slot);
		slot->tts_tid = tuple->tid;
		slot->tts_tableOid = tuple->table;
		if (context != NULL)
			*input_of(context, input) = slot;
	}
}

static bool
give_row(KlusterRowBuffer *buffer, ExprContext *context)
{
	CHECK_FOR_INTERRUPTS();
	if (buffer->next == list_length(buffer->rows) && !buffer->has_ended)
		read_batch(buffer);
	if (buffer->next == list_length(buffer->rows))
		return false;
	show(list_nth(buffer->rows, buffer->next++), buffer->given, context);
	buffer->used++;
	buffer->turn = ++turns;
	return true;
}

static TupleTableSlot *
next_result_row(PlanState *node)
{
	KlusterRowBuffer *buffer = find(node, true);

	return give_row(buffer, NULL) ? buffer->given[INPUT_OUTER] : NULL;
}

static TupleTableSlot *
next_projected_row(PlanState *node)
{
	KlusterRowBuffer *buffer = find(node, false);
	ExprContext *context = node->ps_ExprContext;

	while (give_row(buffer, context))
	{
		ResetExprContext(context);
		if (buffer->kind == KLUSTER_BEFORE_PROJECTION || ExecQual(*place_of_filter(node), context))
			return node->ps_ProjInfo == NULL ? context->ecxt_scantuple : ExecProject(node->ps_ProjInfo);
		if (innerPlanState(node) == NULL || has_join_filter(node))
			InstrCountFiltered1(node, 1);
		else
			InstrCountFiltered2(node, 1);
	}
	return NULL;
}

/* The first conditions, as far as nobody can tell when they are checked. Rows that fail them need no lookups. */
static List *
early_conditions(const PlanState *node)
{
	List *early = list_make1(makeBoolConst(true, false));
	ListCell *cell;

	foreach(cell, kluster_filter_of(node))
	{
		KlusterEffects effects = kluster_expression_effects(lfirst(cell));

		if (effects.is_volatile || effects.may_fail || effects.runs_code)
			break;
		early = lappend(early, lfirst(cell));
	}
	return early;
}

static void
prepare_inputs(KlusterRowBuffer *buffer)
{
	PlanState *node = buffer->node;
	TupleTableSlot *empty = ExecInitExtraTupleSlot(node->state, CreateTemplateTupleDesc(0), &TTSOpsVirtual);

	buffer->no_projection = ExecBuildProjectionInfo(NIL, node->ps_ExprContext, empty, NULL, NULL);
	if (buffer->kind != KLUSTER_BEFORE_FILTER)
		return;
	/* Only with its node does the whole row of a subquery lack the columns that are there for sorting. */
	buffer->early_filter = ExecInitQual(early_conditions(node), node);
	/* The first partner of a row may not be the one that passes the filter. */
	if (has_join_filter(node))
		((JoinState *) node)->single_match = false;
}

KlusterRowBuffer *
kluster_buffer_rows(PlanState *node, KlusterBufferKind kind, KlusterDemand demand)
{
	KlusterRowBuffer *buffer = find(node, kind == KLUSTER_RESULT_ROWS);

	KLUSTER_ASSERT(CurrentMemoryContext == node->state->es_query_cxt);
	if (buffer != NULL)
		return buffer;
	buffer = palloc(sizeof(KlusterRowBuffer));
	*buffer = (KlusterRowBuffer){
		.node = node,
		.kind = kind,
		.demand = demand,
		.next_row = node->ExecProcNodeReal,
		.forget = {forget, buffer},
	};
	buffer->memory = AllocSetContextCreate(CurrentMemoryContext, "kluster outer rows", ALLOCSET_SMALL_MINSIZE,
										   ALLOCSET_SMALL_INITSIZE, ALLOCSET_DEFAULT_MAXSIZE);
	dlist_push_head(&buffers, &buffer->link);
	MemoryContextRegisterResetCallback(CurrentMemoryContext, &buffer->forget);
	if (node->ps_ExprContext == NULL)
		node->ps_ExprContext = CreateExprContext(node->state);
	if (kind != KLUSTER_RESULT_ROWS)
		prepare_inputs(buffer);
	ExecSetExecProcNode(node, kind == KLUSTER_RESULT_ROWS ? next_result_row : next_projected_row);
	return buffer;
}

uint64
kluster_buffer_turn(const KlusterRowBuffer *buffer)
{
	return buffer->turn;
}

bool
kluster_peek_row(KlusterRowBuffer *buffer, int skipped, ExprContext *context)
{
	if (buffer->next + skipped >= list_length(buffer->rows))
		return false;
	show(list_nth(buffer->rows, buffer->next + skipped), buffer->peeked, context);
	return true;
}
