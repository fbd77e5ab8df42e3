/*
 * key_order.c: compares the former and the new values that one statement has for a global key.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/stratnum.h"
#include "access/table.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_type.h"
#include "lib/ilist.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/tuplesort.h"

#include "constraints/violation.h"
#include "constraints/written_keys.h"
#include "write/keys/key_order.h"

/* What a row does to a value. */
#define GIVES_UP 1
#define TAKES_IN_TURN 2	   /* so it must have been given up before */
#define TAKES_FROM_BELOW 4 /* so no row of the statement may have had it */
#define TAKES 8

/* Behind the value, an entry has its turn, the part of the statement, and the deeds. */
#define TURN 0
#define PART 1
#define DEEDS 2
#define NUMBERS 3

typedef struct Order
{
	dlist_node link;
	const EState *estate;
	const KlusterWrittenKey *written; /* in any partition */
	int width;						  /* of the key */
	TupleTableSlot *entry;
	Tuplesortstate *entries; /* NULL: they are checked */
	int64 turns;
	bool allows_either;
	MemoryContextCallback forget;
} Order;

static dlist_head running = DLIST_STATIC_INIT(running);

static void
forget(void *order)
{
	dlist_delete(&((Order *) order)->link);
}

static void
begin_sort(Order *order)
{
	Relation index = index_open(order->written->key->index, AccessShareLock);
	Relation table = table_open(index->rd_index->indrelid, NoLock);
	TupleDesc key = kluster_index_row_type(table, index);
	TupleDesc entry = CreateTemplateTupleDesc(key->natts + NUMBERS);
	AttrNumber columns[INDEX_MAX_KEYS + 1];
	Oid operators[INDEX_MAX_KEYS + 1];
	Oid collations[INDEX_MAX_KEYS + 1] = {InvalidOid};
	bool nulls_first[INDEX_MAX_KEYS + 1] = {false};

	order->width = key->natts;
	for (int i = 0; i < key->natts; i++)
	{
		columns[i] = (AttrNumber) (i + 1);
		operators[i] = get_opfamily_member(index->rd_opfamily[i], index->rd_opcintype[i],
										   index->rd_opcintype[i], BTLessStrategyNumber);
		collations[i] = index->rd_indcollation[i];
		TupleDescCopyEntry(entry, columns[i], key, columns[i]);
	}
	columns[order->width] = (AttrNumber) (order->width + TURN + 1);
	operators[order->width] = Int8LessOperator;
	for (int i = order->width; i < entry->natts; i++)
		TupleDescInitEntry(entry, (AttrNumber) (i + 1), NULL, INT8OID, -1, 0);
	order->entry = MakeSingleTupleTableSlot(entry, &TTSOpsMinimalTuple);
	order->entries = tuplesort_begin_heap(entry, order->width + 1, columns, operators, collations,
										  nulls_first, work_mem, NULL, TUPLESORT_NONE);
	table_close(table, NoLock);
	index_close(index, AccessShareLock);
}

static Order *
order_of(EState *estate, const KlusterWrittenKey *written)
{
	MemoryContext caller;
	Order *order;
	dlist_iter at;

	dlist_foreach(at, &running)
	{
		order = dlist_container(Order, link, at.cur);
		if (order->estate == estate && order->entries != NULL &&
			order->written->key->global == written->key->global)
			return order;
	}
	caller = MemoryContextSwitchTo(estate->es_query_cxt);
	order = palloc(sizeof(Order));
	*order = (Order){.estate = estate, .written = written, .forget = {forget, order}};
	begin_sort(order);
	dlist_push_tail(&running, &order->link);
	MemoryContextRegisterResetCallback(estate->es_query_cxt, &order->forget);
	MemoryContextSwitchTo(caller);
	return order;
}

static void
add_entry(const PlanState *part, const KlusterWrittenKey *written, const KlusterIndexRow *value, int deeds)
{
	Order *order = order_of(part->state, written);
	TupleTableSlot *entry = ExecClearTuple(order->entry);

	memcpy(entry->tts_values, value->values, sizeof(Datum) * order->width);
	memcpy(entry->tts_isnull, value->nulls, sizeof(bool) * order->width);
	entry->tts_values[order->width + TURN] = Int64GetDatum(order->turns++);
	entry->tts_values[order->width + PART] = Int64GetDatum(part->plan->plan_node_id);
	entry->tts_values[order->width + DEEDS] = Int64GetDatum(deeds);
	memset(entry->tts_isnull + order->width, false, sizeof(bool) * NUMBERS);
	tuplesort_puttupleslot(order->entries, ExecStoreVirtualTuple(entry));
}

static void
note_change(const PlanState *part, const KlusterWrittenKey *written, TupleTableSlot *before,
			TupleTableSlot *after, int orders)
{
	const KlusterIndexRow *former = kluster_values_in_index(written->check, before);
	const KlusterIndexRow *present = kluster_values_in_index(written->check, after);
	int direction =
		former == NULL || present == NULL ? -1 : kluster_compare_index_rows(written->check, present, former);
	int deeds = TAKES | ((orders & KLUSTER_REAL_ORDER) ? TAKES_IN_TURN : 0) |
				((orders & KLUSTER_ORDER_OF_VALUES) && direction > 0 ? TAKES_FROM_BELOW : 0);

	if (direction != 0 && former != NULL)
		add_entry(part, written, former, GIVES_UP);
	if (direction != 0 && present != NULL)
		add_entry(part, written, present, deeds);
	if (direction != 0 && (orders & KLUSTER_EITHER_ORDER))
		order_of(part->state, written)->allows_either = true;
}

void
kluster_note_key_change(const PlanState *part, const List *keys, TupleTableSlot *before,
						TupleTableSlot *after, int orders)
{
	const ListCell *cell;

	foreach(cell, keys)
	{
		const KlusterWrittenKey *written = lfirst(cell);

		/* The values of an exclusion constraint have no order. */
		if (OidIsValid(written->key->global) && !written->key->deferrable && !written->key->excludes)
			note_change(part, written, before, after, orders);
	}
}

static void
raise_duplicate(const KlusterWrittenKey *written, const KlusterIndexRow *value)
{
	Relation index = index_open(written->key->index, AccessShareLock);

	kluster_raise_duplicate(table_open(index->rd_index->indrelid, NoLock), index,
							BuildIndexValueDescription(index, value->values, value->nulls));
}

/* `scratch` is the current memory context. */
static void
check_entries(const Order *order, MemoryContext scratch)
{
	const KlusterIndexRow value = {order->entry->tts_values, order->entry->tts_isnull};
	const KlusterIndexRow *last = NULL;
	int64 part = 0;
	int earlier = 0;
	bool fails_in_turn = false;
	bool fails_by_values = false;

	tuplesort_performsort(order->entries);
	while (tuplesort_gettupleslot(order->entries, true, false, order->entry, NULL))
	{
		int deeds;

		CHECK_FOR_INTERRUPTS();
		slot_getallattrs(order->entry);
		deeds = (int) DatumGetInt64(value.values[order->width + DEEDS]);
		if (last == NULL || kluster_compare_index_rows(order->written->check, last, &value) != 0)
		{
			MemoryContextReset(scratch);
			last = kluster_copy_index_row(order->written->check, &value);
			earlier = 0;
		}

		/* Between the parts of a statement, the real order counts. */
		if (part != DatumGetInt64(value.values[order->width + PART]))
			earlier = (earlier & TAKES) ? TAKES | TAKES_IN_TURN : 0;
		part = DatumGetInt64(value.values[order->width + PART]);
		fails_in_turn |= (deeds & GIVES_UP) && (earlier & TAKES_IN_TURN);
		fails_by_values |= ((deeds & GIVES_UP) && (earlier & TAKES_FROM_BELOW)) ||
						   ((deeds & TAKES_FROM_BELOW) && (earlier & GIVES_UP));
		if (order->allows_either ? fails_in_turn && fails_by_values : fails_in_turn || fails_by_values)
			raise_duplicate(order->written, &value);
		earlier |= deeds;
	}
}

void
kluster_check_key_order(const EState *estate)
{
	dlist_iter at;

	dlist_foreach(at, &running)
	{
		Order *order = dlist_container(Order, link, at.cur);
		MemoryContext scratch;
		MemoryContext caller;

		if (order->estate != estate || order->entries == NULL)
			continue;
		scratch = AllocSetContextCreate(CurrentMemoryContext, "kluster key order", ALLOCSET_SMALL_SIZES);
		caller = MemoryContextSwitchTo(scratch);
		check_entries(order, scratch);
		MemoryContextSwitchTo(caller);
		MemoryContextDelete(scratch);
		tuplesort_end(order->entries);
		order->entries = NULL;
	}
}
