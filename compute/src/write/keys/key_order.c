/*
 * key_order.c: compares the former and the new values that one statement has for a global key.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "lib/ilist.h"
#include "lib/rbtree.h"

#include "constraints/violation.h"
#include "constraints/written_keys.h"
#include "write/keys/key_order.h"

typedef struct Value
{
	RBTNode node; /* first, as the tree needs it */
	KlusterIndexRow *row;
	bool is_given_up;
	bool is_taken;
	bool is_taken_from_below; /* by a row that had a lower one */
} Value;

typedef struct Order
{
	dlist_node link;
	const EState *estate;
	Oid global;
	RBTree *values;
	MemoryContextCallback forget;
} Order;

static dlist_head running = DLIST_STATIC_INIT(running);

static void
forget(void *order)
{
	dlist_delete(&((Order *) order)->link);
}

static int
compare(const RBTNode *one, const RBTNode *other, void *check)
{
	return kluster_compare_index_rows(check, ((const Value *) one)->row, ((const Value *) other)->row);
}

static void
keep_existing(RBTNode *existing, const RBTNode *proposed, void *check)
{
}

static RBTNode *
allocate(void *check)
{
	return palloc(sizeof(Value));
}

/* In the memory of the statement. */
static Order *
order_of(EState *estate, const KlusterWrittenKey *written)
{
	Order *order;
	dlist_iter at;

	dlist_foreach(at, &running)
	{
		order = dlist_container(Order, link, at.cur);
		if (order->estate == estate && order->global == written->key->global)
			return order;
	}
	order = palloc(sizeof(Order));
	*order =
		(Order){.estate = estate,
				.global = written->key->global,
				.values = rbt_create(sizeof(Value), compare, keep_existing, allocate, NULL, written->check),
				.forget = {forget, order}};
	dlist_push_tail(&running, &order->link);
	MemoryContextRegisterResetCallback(estate->es_query_cxt, &order->forget);
	return order;
}

/* NULL for no row. */
static Value *
value_of(EState *estate, const KlusterWrittenKey *written, const KlusterIndexRow *row)
{
	MemoryContext caller;
	KlusterIndexRow *kept;
	Order *order;
	Value *value;
	bool is_new;

	if (row == NULL)
		return NULL;
	caller = MemoryContextSwitchTo(estate->es_query_cxt);
	order = order_of(estate, written);
	kept = kluster_copy_index_row(written->check, row);
	value = (Value *) rbt_insert(order->values, &(Value){.row = kept}.node, &is_new);
	MemoryContextSwitchTo(caller);
	return value;
}

static void
raise_duplicate(const KlusterWrittenKey *written, const Value *value)
{
	Relation index = index_open(written->key->index, AccessShareLock);

	kluster_raise_duplicate(table_open(index->rd_index->indrelid, NoLock), index,
							BuildIndexValueDescription(index, value->row->values, value->row->nulls));
}

static void
note_change(EState *estate, const KlusterWrittenKey *written, TupleTableSlot *before, TupleTableSlot *after,
			int orders)
{
	const KlusterIndexRow *former = kluster_values_in_index(written->check, before);
	const KlusterIndexRow *present = kluster_values_in_index(written->check, after);
	int direction =
		former == NULL || present == NULL ? -1 : kluster_compare_index_rows(written->check, present, former);
	Value *value;

	if (direction == 0)
		return;
	if ((value = value_of(estate, written, former)) != NULL)
	{
		value->is_given_up = true;
		if (value->is_taken_from_below || value->is_taken)
			raise_duplicate(written, value);
	}
	if ((value = value_of(estate, written, present)) != NULL)
	{
		value->is_taken |= (orders & KLUSTER_REAL_ORDER) != 0;
		value->is_taken_from_below |= (orders & KLUSTER_ORDER_OF_VALUES) != 0 && direction > 0;
		if (value->is_taken_from_below && value->is_given_up)
			raise_duplicate(written, value);
	}
}

void
kluster_check_key_order(EState *estate, const List *keys, TupleTableSlot *before, TupleTableSlot *after,
						int orders)
{
	const ListCell *cell;

	foreach(cell, keys)
	{
		const KlusterWrittenKey *written = lfirst(cell);

		if (OidIsValid(written->key->global) && !written->key->deferrable)
			note_change(estate, written, before, after, orders);
	}
}
