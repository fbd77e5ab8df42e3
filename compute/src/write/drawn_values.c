/*
 * drawn_values.c: currval() for rows that were read ahead.
 */
#include "postgres.h"

#include "executor/executor.h"
#include "lib/ilist.h"
#include "utils/memutils.h"

#include "base/assertion.h"
#include "read/read_ahead.h"
#include "write/drawn_values.h"

typedef struct Draw
{
	uint64 row;
	Oid sequence;
	int64 value;
} Draw;

typedef struct Record
{
	dlist_node link;
	PlanState *node;
	ExecProcNodeMtd next_row; /* the node's own function */
	ExecProcNodeMtd next_kept_row;
	uint64 read; /* rows */
	uint64 returned;
	Draw *draws;
	Size room;
	Size count;
	Size noted;
	void (*note)(Oid sequence, int64 value);
	MemoryContextCallback forget;
} Record;

/* Of all running statements. */
static dlist_head records = DLIST_STATIC_INIT(records);

/* Its rows are being read; NULL: none. */
static Record *recording = NULL;

void
kluster_record_draw(Oid sequence, int64 value, void (*note)(Oid sequence, int64 value))
{
	if (recording == NULL)
		return;
	if (recording->count == recording->room)
	{
		recording->draws = repalloc_huge(recording->draws, sizeof(Draw) * 2 * recording->room);
		recording->room *= 2;
	}
	recording->draws[recording->count++] = (Draw){recording->read, sequence, value};
	recording->note = note;
}

static Record *
record_of(const PlanState *node)
{
	Record *record = NULL;
	dlist_iter at;

	dlist_foreach(at, &records)
	{
		if (dlist_container(Record, link, at.cur)->node == node)
			record = dlist_container(Record, link, at.cur);
	}
	KLUSTER_ASSERT(record != NULL);
	return record;
}

static TupleTableSlot *
read_row(PlanState *node)
{
	Record *outer = recording;
	TupleTableSlot *volatile row = NULL;

	recording = record_of(node);
	PG_TRY();
	{
		row = recording->next_row(node);
		recording->read++;
	}
	PG_FINALLY();
	{
		recording = outer;
	}
	PG_END_TRY();
	return row;
}

static TupleTableSlot *
return_row(PlanState *node)
{
	Record *record = record_of(node);
	TupleTableSlot *row = record->next_kept_row(node);

	for (; record->noted < record->count && record->draws[record->noted].row == record->returned;
		 record->noted++)
		record->note(record->draws[record->noted].sequence, record->draws[record->noted].value);
	record->returned++;
	return row;
}

static void
forget(void *argument)
{
	dlist_delete(&((Record *) argument)->link);
}

void
kluster_read_ahead_with_draws(PlanState *node)
{
	MemoryContext context = node->state->es_query_cxt;
	Record *record = MemoryContextAlloc(context, sizeof(Record));

	*record = (Record){.node = node,
					   .next_row = node->ExecProcNodeReal,
					   .draws = MemoryContextAlloc(context, sizeof(Draw)),
					   .room = 1,
					   .forget = {forget, record}};
	dlist_push_tail(&records, &record->link);
	MemoryContextRegisterResetCallback(context, &record->forget);
	ExecSetExecProcNode(node, read_row);
	kluster_read_ahead_at_start(node);
	record->next_kept_row = node->ExecProcNodeReal;
	ExecSetExecProcNode(node, return_row);
}
