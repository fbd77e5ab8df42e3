/*
 * null_order.c: which rows of a cut group are in their places, and the condition for its NULLs.
 */
#include "postgres.h"

#include "executor/executor.h"
#include "nodes/value.h"
#include "utils/lsyscache.h"

#include "read/indexes/null_order.h"

/* Where the shard sends the NULLs of a sort column. */
typedef enum Nulls
{
	NULLS_IN_PLACE,
	NULLS_EARLY,
	NULLS_LATE
} Nulls;

typedef struct Column
{
	const char *sql;
	Nulls nulls;
	KlusterCodec *codec;
} Column;

struct KlusterNullOrder
{
	KlusterPlacement *placement;
	int count;
	Column *columns;
	TupleTableSlot *last; /* of this statement; empty: not known */
	TupleTableSlot
		*apart; /* the statement has a range for the NULLs in the groups of this entry; empty: it has none */
	bool lacks_nulls;
};

static Nulls
nulls_of(const KlusterIndexOrder *order, int position)
{
	if (!bms_is_member(position, order->misplaced))
		return NULLS_IN_PLACE;
	return list_nth_node(PathKey, order->pathkeys, position)->pk_nulls_first ? NULLS_LATE : NULLS_EARLY;
}

bool
kluster_has_late_nulls(const KlusterIndexOrder *order)
{
	for (int i = 0; i < list_length(order->pathkeys); i++)
		if (nulls_of(order, i) == NULLS_LATE)
			return true;
	return false;
}

List *
kluster_plan_null_order(PlannerInfo *root, RelOptInfo *rel, const KlusterIndexOrder *order)
{
	List *columns = NIL;
	ListCell *cell;

	foreach(cell, order == NULL || order->misplaced == NULL ? NIL : order->members)
	{
		KlusterText text;
		KlusterDeparse deparse = {.root = root, .own = rel->relids, .out = &text};

		kluster_text_init(&text);
		kluster_deparse_expression(&deparse, lfirst_node(EquivalenceMember, cell)->em_expr);
		columns = lappend(columns, list_make2(makeString(text.sql.data),
											  makeInteger(nulls_of(order, foreach_current_index(cell)))));
	}
	return columns;
}

KlusterNullOrder *
kluster_begin_null_order(List *private, TupleDesc entries, KlusterPlacement *placement)
{
	KlusterNullOrder *order;
	int exact = 0;

	if (private == NIL)
		return NULL;
	order = palloc0(sizeof(KlusterNullOrder));
	order->placement = placement;
	order->count = list_length(private);
	order->columns = palloc(sizeof(Column) * order->count);
	for (int i = 0; i < order->count; i++)
	{
		const List *column = list_nth(private, i);
		Form_pg_attribute value = TupleDescAttr(entries, KLUSTER_ENTRY_VALUES + i);

		order->columns[i] = (Column){strVal(linitial(column)), (Nulls) intVal(lsecond(column)),
									 kluster_comparand_codec(value->atttypid, value->atttypmod)};
		if (exact == i && order->columns[i].nulls == NULLS_IN_PLACE)
			exact++;
	}
	kluster_form_runs_by_values(placement, exact);
	order->last = MakeSingleTupleTableSlot(entries, &TTSOpsMinimalTuple);
	order->apart = MakeSingleTupleTableSlot(entries, &TTSOpsMinimalTuple);
	return order;
}

static bool
is_null(TupleTableSlot *entry, int column)
{
	return slot_attisnull(entry, KLUSTER_ENTRY_VALUES + column + 1);
}

/* Behind a NULL, the other NULLs of its group come in their places. */
static bool
precedes_nulls(const KlusterNullOrder *order, TupleTableSlot *entry, int column)
{
	return order->columns[column].nulls == NULLS_LATE && !is_null(entry, column);
}

/* Does the statement have a range for the NULLs of this column in the group of the entry? */
static bool
has_range_for(const KlusterNullOrder *order, TupleTableSlot *entry, int column)
{
	return !TTS_EMPTY(order->apart) && precedes_nulls(order, order->apart, column) &&
		   kluster_compare_entries(order->placement, entry, order->apart, column) == 0;
}

void
kluster_note_last_entry(KlusterNullOrder *order, TupleTableSlot *entry)
{
	int column;

	ExecCopySlot(order->last, entry);
	for (column = 0; column < order->count; column++)
	{
		order->lacks_nulls = precedes_nulls(order, entry, column) && !has_range_for(order, entry, column);
		if (order->lacks_nulls || (order->columns[column].nulls == NULLS_EARLY && is_null(entry, column)))
			break;
	}
	kluster_bound_cut_run(order->placement, order->last, column);
}

bool
kluster_is_read_apart(const KlusterNullOrder *order, TupleTableSlot *entry)
{
	for (int column = 0; column < order->count; column++)
		if (is_null(entry, column) && has_range_for(order, entry, column))
			return true;
	return false;
}

bool
kluster_lacks_nulls(const KlusterNullOrder *order)
{
	return order->lacks_nulls;
}

static void
append_group(StringInfo out, const KlusterNullOrder *order, int columns)
{
	slot_getallattrs(order->apart);
	for (int i = 0; i < columns; i++)
	{
		appendStringInfo(out, "%s %s", order->columns[i].sql, is_null(order->apart, i) ? "IS NULL" : "= ");
		if (!is_null(order->apart, i))
			kluster_append_comparand(out, order->columns[i].codec,
									 order->apart->tts_values[KLUSTER_ENTRY_VALUES + i]);
		appendStringInfoString(out, " AND ");
	}
}

char *
kluster_next_nulls(KlusterNullOrder *order)
{
	StringInfoData condition;

	ExecClearTuple(order->apart);
	if (TTS_EMPTY(order->last))
		return NULL;
	ExecCopySlot(order->apart, order->last);
	ExecClearTuple(order->last);
	order->lacks_nulls = false;
	initStringInfo(&condition);
	for (int column = 0; column < order->count; column++)
	{
		if (!precedes_nulls(order, order->apart, column))
			continue;
		appendStringInfoString(&condition, condition.len == 0 ? "" : " OR ");
		append_group(&condition, order, column);
		appendStringInfo(&condition, "%s IS NULL", order->columns[column].sql);
	}
	return condition.len == 0 ? NULL : condition.data;
}

void
kluster_reset_null_order(KlusterNullOrder *order)
{
	ExecClearTuple(order->last);
	ExecClearTuple(order->apart);
	order->lacks_nulls = false;
}
