/*
 * portions.c: decides the size of each portion, and checks its rows.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/tuplestore.h"

#include "read/consistent_read.h"
#include "read/indexes/null_order.h"
#include "read/indexes/placement.h"
#include "read/indexes/portions.h"
#include "read/indexes/ranges.h"
#include "read/row_digest.h"

#define GROWTH 10

/* A statement for more rows has no limit. This bounds the memory for the keys of returned rows. */
#define MOST_ROWS 100000

/* Beyond twice the LIMIT, for rows that fail the conditions; beyond the LIMIT, for misplaced NULLs. */
#define SPARE_ROWS 10

typedef struct Progress
{
	bool has_started;
	KlusterRanges ranges;
	uint64 wanted;		   /* by the LIMIT of the query; 0: not known */
	bool is_last;		   /* no portion follows this one */
	bool is_repeated;	   /* this portion has the limit of the one before */
	bool is_replaced;	   /* `rest` has all rows again */
	bool needs_snapshot;   /* of the query, for the next portion */
	bool has_last;		   /* `last` is the entry that was returned last */
	HTAB *seen;			   /* the keys of rows that were returned or have failed the conditions */
	Tuplestorestate *rest; /* entries that are not checked yet, instead of those of the shard */
	Tuplestorestate *kept; /* all entries that the LIMIT needs */
} Progress;

struct KlusterPortions
{
	KlusterScan *scan;
	int flags;
	uint64 first;
	List *key;
	List *expressions; /* ExprStates */
	ExprState *conditions;
	KlusterPlacement *placement;
	KlusterNullOrder *nulls; /* NULL: the shard sends all NULLs in their places */
	int fields;
	char **values;
	unsigned long *lengths;
	TupleTableSlot *entry;
	TupleTableSlot *stored;
	TupleTableSlot *last;
	MemoryContext context; /* of `now` */
	Progress now;
};

static TupleDesc
describe_entries(List *values)
{
	TupleDesc entries = CreateTemplateTupleDesc(KLUSTER_ENTRY_VALUES + list_length(values));

	for (int i = 0; i < entries->natts; i++)
	{
		const Node *value = i < KLUSTER_ENTRY_VALUES
								? NULL
								: (Node *) list_nth_node(ExprState, values, i - KLUSTER_ENTRY_VALUES)->expr;

		while (value != NULL && IsA(value, RelabelType) && exprType(value) == NUMERICOID)
			value = (Node *) ((const RelabelType *) value)->arg;
		TupleDescInitEntry(entries, (AttrNumber) (i + 1), NULL, value == NULL ? BYTEAOID : exprType(value),
						   exprTypmod(value), 0);
	}
	return entries;
}

KlusterPortions *
kluster_begin_portions(KlusterScan *scan, List *private)
{
	PlanState *node = &scan->node->ss.ps;
	KlusterPortions *portions;
	TupleDesc entries;

	if (private == NIL)
		return NULL;
	portions = palloc0(sizeof(KlusterPortions));
	portions->scan = scan;
	portions->flags = intVal(list_nth(private, KLUSTER_PORTION_FLAGS));
	portions->first = intVal(list_nth(private, KLUSTER_PORTION_FIRST));
	portions->key = list_nth(private, KLUSTER_PORTION_KEY);
	portions->expressions = list_copy_tail(scan->query->states, scan->query->count);
	/* Subqueries are left to the node if possible, which looks their rows up together (joins/lookups.h). */
	if ((portions->flags & KLUSTER_PORTIONS_TO_LIMIT) != 0 || !contain_subplans((Node *) node->plan->qual))
		portions->conditions = node->qual;
	/* When PostgreSQL checks a locked row again, it does not ask the scan for it. */
	if (portions->conditions != NULL && node->state->es_epq_active == NULL)
		node->qual = NULL;
	portions->fields = scan->fields + ((portions->flags & KLUSTER_PORTIONS_HAVE_PLACES) != 0);
	portions->values = palloc(sizeof(char *) * (portions->fields + 1));
	portions->lengths = palloc(sizeof(unsigned long) * (portions->fields + 1));
	entries = describe_entries(list_copy_tail(portions->expressions, KLUSTER_PORTION_VALUES));
	portions->placement = kluster_begin_placement(entries, list_nth(private, KLUSTER_PORTION_ORDER));
	portions->nulls =
		kluster_begin_null_order(list_nth(private, KLUSTER_PORTION_NULLS), entries, portions->placement);
	portions->entry = MakeSingleTupleTableSlot(entries, &TTSOpsVirtual);
	portions->stored = MakeSingleTupleTableSlot(entries, &TTSOpsMinimalTuple);
	portions->last = MakeSingleTupleTableSlot(entries, &TTSOpsMinimalTuple);
	portions->context = AllocSetContextCreate(CurrentMemoryContext, "kluster portions", ALLOCSET_SMALL_SIZES);
	return portions;
}

static bool
has_flag(const KlusterPortions *portions, int flag)
{
	return (portions->flags & flag) != 0;
}

static ExprContext *
context_of(const KlusterPortions *portions)
{
	return portions->scan->node->ss.ps.ps_ExprContext;
}

static void
send_portion(KlusterPortions *portions, uint64 limit)
{
	portions->now.is_last = portions->now.is_last || limit == 0;
	if (limit == 0)
		kluster_set_nulls_range(&portions->now.ranges, NULL);
	kluster_send_ranges(&portions->now.ranges, limit);
}

static KlusterStep
receive(KlusterPortions *portions, Datum *fields)
{
	KlusterStep step = kluster_receive_fields(&portions->now.ranges, fields);

	return step == KLUSTER_STEP_CUT && portions->now.is_last ? KLUSTER_STEP_LAST : step;
}

static void
unpack(KlusterPortions *portions, TupleTableSlot *entry)
{
	bool is_null;

	kluster_unpack_fields(&portions->now.ranges, slot_getattr(entry, KLUSTER_ENTRY_FIELDS + 1, &is_null),
						  portions->values, portions->lengths);
}

static bool
read_stored(KlusterPortions *portions, Tuplestorestate *store)
{
	/* A row from disk must outlive the memory of the caller. */
	MemoryContext caller = MemoryContextSwitchTo(portions->context);
	bool found = tuplestore_gettupleslot(store, true, false, portions->stored);

	MemoryContextSwitchTo(caller);
	return found;
}

static KlusterStep
next_fields(KlusterPortions *portions, Datum *fields)
{
	Progress *now = &portions->now;
	bool is_null;

	if (now->is_replaced)
		return KLUSTER_STEP_CUT;
	if (now->rest == NULL)
		return receive(portions, fields);
	if (!read_stored(portions, now->rest))
		return KLUSTER_STEP_LAST;
	*fields = slot_getattr(portions->stored, KLUSTER_ENTRY_FIELDS + 1, &is_null);
	return KLUSTER_STEP_ENTRY;
}

static TupleTableSlot *
begin_entry(TupleTableSlot *entry, Datum fields)
{
	ExecClearTuple(entry);
	memset(entry->tts_isnull, true, entry->tts_tupleDescriptor->natts);
	entry->tts_values[KLUSTER_ENTRY_FIELDS] = fields;
	entry->tts_isnull[KLUSTER_ENTRY_FIELDS] = false;
	return ExecStoreVirtualTuple(entry);
}

/* Of the row that was unpacked last. */
static StringInfo
key_of(const KlusterPortions *portions)
{
	StringInfo key = makeStringInfo();
	ListCell *cell;

	foreach(cell, portions->key)
	{
		appendStringInfo(key, "%lu:", portions->lengths[lfirst_int(cell)]);
		appendBinaryStringInfo(key, portions->values[lfirst_int(cell)],
							   (int) portions->lengths[lfirst_int(cell)]);
	}
	return key;
}

static bool
was_seen(const KlusterPortions *portions)
{
	StringInfo key = portions->now.seen == NULL ? NULL : key_of(portions);

	return key != NULL && kluster_is_noted(portions->now.seen, key->data, key->len);
}

/* Will another statement bring the rows again that the scan has dealt with? */
static bool
remembers(const KlusterPortions *portions)
{
	return portions->now.seen != NULL && (!portions->now.is_last || portions->now.is_replaced);
}

static void
note_seen(KlusterPortions *portions)
{
	StringInfo key = remembers(portions) ? key_of(portions) : NULL;

	if (key != NULL)
		(void) kluster_note(portions->now.seen, key->data, key->len);
}

/* Of the fields that were unpacked last. */
static void
fill_row(KlusterPortions *portions)
{
	TupleTableSlot *row = portions->scan->node->ss.ss_ScanTupleSlot;

	kluster_fill_slot(portions->scan, row, portions->values, portions->lengths);
	row->tts_tableOid = linitial_oid(portions->scan->relids);
	context_of(portions)->ecxt_scantuple = row;
}

static void
compute_values(KlusterPortions *portions, TupleTableSlot *entry)
{
	for (int i = 0; i < entry->tts_tupleDescriptor->natts - KLUSTER_ENTRY_VALUES; i++)
		entry->tts_values[KLUSTER_ENTRY_VALUES + i] =
			ExecEvalExpr(list_nth(portions->expressions, KLUSTER_PORTION_VALUES + i), context_of(portions),
						 &entry->tts_isnull[KLUSTER_ENTRY_VALUES + i]);
}

/* Has the range for NULLs brought this row already? Also notes the last row of the portion. Its values are plain columns. */
static bool
is_duplicate(KlusterPortions *portions, TupleTableSlot *entry)
{
	const KlusterRanges *ranges = &portions->now.ranges;

	if (ranges->limit == 0 || portions->values[portions->fields - 1] == NULL ||
		(!ranges->has_missing && ranges->read < ranges->limit))
		return false;
	fill_row(portions);
	compute_values(portions, entry);
	if (ranges->read == ranges->limit)
		kluster_note_last_entry(portions->nulls, entry);
	return kluster_is_read_apart(portions->nulls, entry);
}

/* The values for the order come after the conditions, which may keep their expressions from failing. */
static bool
complete_entry(KlusterPortions *portions, TupleTableSlot *entry)
{
	int place = portions->fields - 1;

	if (portions->conditions == NULL && entry->tts_tupleDescriptor->natts == KLUSTER_ENTRY_VALUES)
		return true;
	fill_row(portions);
	if (!ExecQual(portions->conditions, context_of(portions)))
		return false;
	compute_values(portions, entry);
	if (has_flag(portions, KLUSTER_PORTIONS_HAVE_PLACES) && portions->values[place] != NULL)
	{
		entry->tts_values[KLUSTER_ENTRY_PLACE] = PointerGetDatum(
			cstring_to_text_with_len(portions->values[place], (int) portions->lengths[place]));
		entry->tts_isnull[KLUSTER_ENTRY_PLACE] = false;
	}
	return true;
}

/* The next row that is new and satisfies the conditions. */
static KlusterStep
next_checked(void *argument, TupleTableSlot **entry)
{
	KlusterPortions *portions = argument;

	for (;;)
	{
		KlusterStep step;
		Datum fields;

		CHECK_FOR_INTERRUPTS();
		ResetExprContext(context_of(portions));
		if ((step = next_fields(portions, &fields)) != KLUSTER_STEP_ENTRY)
			return step;
		*entry = begin_entry(portions->entry, fields);
		unpack(portions, *entry);
		if ((portions->nulls != NULL && is_duplicate(portions, *entry)) || was_seen(portions))
			continue;
		if (complete_entry(portions, *entry))
			return step;
		InstrCountFiltered1(portions->scan->node, 1);
		note_seen(portions);
	}
}

static KlusterStep
next_entry(KlusterPortions *portions, TupleTableSlot **entry)
{
	if (has_flag(portions, KLUSTER_PORTIONS_HAVE_PLACES))
		return kluster_next_placed(portions->placement, next_checked, portions, entry);
	return next_checked(portions, entry);
}

/* Returns the limit of the next statement, which is `larger` unless it is worth repeating the last one with the NULLs. */
static uint64
prepare_nulls(KlusterPortions *portions, uint64 larger)
{
	Progress *now = &portions->now;
	MemoryContext caller;

	now->is_repeated = !now->is_repeated && !now->is_replaced && kluster_lacks_nulls(portions->nulls);
	if (now->is_replaced || (larger == 0 && !now->is_repeated))
	{
		kluster_reset_null_order(portions->nulls);
		return 0;
	}
	caller = MemoryContextSwitchTo(portions->context);
	kluster_set_nulls_range(&now->ranges, kluster_next_nulls(portions->nulls));
	MemoryContextSwitchTo(caller);
	return now->is_repeated ? now->ranges.limit : larger;
}

static void
next_portion(KlusterPortions *portions)
{
	Progress *now = &portions->now;
	uint64 limit = now->ranges.limit * GROWTH > MOST_ROWS ? 0 : now->ranges.limit * GROWTH;

	kluster_reset_placement(portions->placement);
	if (portions->nulls != NULL)
		limit = prepare_nulls(portions, limit);
	if (now->is_replaced)
		now->is_replaced = false;
	else
		send_portion(portions, limit);
}

static Tuplestorestate *
new_store(const KlusterPortions *portions)
{
	MemoryContext caller = MemoryContextSwitchTo(portions->context);
	ResourceOwner owner = CurrentResourceOwner;
	Tuplestorestate *store;

	CurrentResourceOwner = portions->scan->owner;
	store = tuplestore_begin_heap(false, false, work_mem);
	CurrentResourceOwner = owner;
	MemoryContextSwitchTo(caller);
	return store;
}

/* Ends with enough rows in `kept`, or with a last portion whose rows can be returned as they come. */
static void
keep_enough(KlusterPortions *portions)
{
	Progress *now = &portions->now;

	while (!now->is_last)
	{
		Tuplestorestate *kept = new_store(portions);
		KlusterStep step = KLUSTER_STEP_ENTRY;
		TupleTableSlot *entry;

		for (uint64 count = 0;
			 count < now->wanted && (step = next_entry(portions, &entry)) == KLUSTER_STEP_ENTRY; count++)
			tuplestore_puttupleslot(kept, entry);
		if (step != KLUSTER_STEP_CUT)
		{
			now->kept = kept;
			now->is_last = true;
			kluster_skip_needless_rows(&now->ranges);
			return;
		}
		tuplestore_end(kept);
		next_portion(portions);
	}
}

/* 0 if there is no limit, or a wrong one, about which the Limit node complains. */
static uint64
rows_wanted(const KlusterPortions *portions)
{
	ExprContext *context = context_of(portions);
	bool has_no_count;
	bool has_no_offset;
	Datum count =
		ExecEvalExpr(list_nth(portions->expressions, KLUSTER_PORTION_COUNT), context, &has_no_count);
	Datum offset =
		ExecEvalExpr(list_nth(portions->expressions, KLUSTER_PORTION_OFFSET), context, &has_no_offset);

	if (has_no_count || DatumGetInt64(count) < 0 || (!has_no_offset && DatumGetInt64(offset) < 0))
		return 0;
	return Max(1, (uint64) DatumGetInt64(count) + (has_no_offset ? 0 : (uint64) DatumGetInt64(offset)));
}

static uint64
first_for_limit(KlusterPortions *portions, bool can_check)
{
	Progress *now = &portions->now;

	now->wanted = rows_wanted(portions);
	now->is_last = portions->conditions == NULL && !has_flag(portions, KLUSTER_PORTIONS_HAVE_PLACES);
	if (now->is_last)
		return now->wanted;
	if (now->wanted == 0 || now->wanted > MOST_ROWS || !can_check)
		return 0;
	if (portions->conditions != NULL)
		return 2 * now->wanted + SPARE_ROWS;
	/* One more tells where a run ends. */
	return now->wanted + (portions->nulls != NULL ? SPARE_ROWS : 1);
}

static uint64
first_as_needed(KlusterPortions *portions)
{
	Progress *now = &portions->now;
	MemoryContext caller;

	now->needs_snapshot =
		kluster_portions_want_snapshot(portions) && kluster_scan_holds_snapshot(portions->scan);
	if (portions->first > MOST_ROWS ||
		(!now->needs_snapshot && !IsolationUsesXactSnapshot() &&
		 !has_flag(portions, KLUSTER_PORTIONS_BY_KEY | KLUSTER_PORTIONS_TO_LOCK)))
		return 0;
	caller = MemoryContextSwitchTo(portions->context);
	now->seen = kluster_make_digests();
	MemoryContextSwitchTo(caller);
	return portions->first;
}

/* `can_check`: the conditions may be evaluated now. */
static void
send_first(KlusterPortions *portions, bool can_check)
{
	Progress *now = &portions->now;
	const char *sql = kluster_statement_of_scan(portions->scan);
	MemoryContext caller = MemoryContextSwitchTo(portions->context);
	uint64 first;

	now->has_started = true;
	now->ranges = kluster_make_ranges(portions->scan, sql, portions->fields,
									  has_flag(portions, KLUSTER_PORTIONS_HAVE_MISSING));
	MemoryContextSwitchTo(context_of(portions)->ecxt_per_tuple_memory);
	first = has_flag(portions, KLUSTER_PORTIONS_TO_LIMIT)	 ? first_for_limit(portions, can_check)
			: has_flag(portions, KLUSTER_PORTIONS_AS_NEEDED) ? first_as_needed(portions)
															 : 0;
	send_portion(portions, first);
	MemoryContextSwitchTo(caller);
}

/* Another statement is about to be sent, so the conditions must run none. */
void
kluster_send_first_portion(KlusterPortions *portions)
{
	const Plan *plan = portions->scan->node->ss.ps.plan;

	send_first(portions, bms_is_empty(plan->allParam) && !contain_subplans((Node *) plan->qual) &&
							 !contain_mutable_functions((Node *) plan->qual));
}

void
kluster_check_first_portion(KlusterPortions *portions)
{
	MemoryContext caller = MemoryContextSwitchTo(context_of(portions)->ecxt_per_tuple_memory);

	if (has_flag(portions, KLUSTER_PORTIONS_TO_LIMIT))
		keep_enough(portions);
	MemoryContextSwitchTo(caller);
}

void
kluster_start_portions(KlusterPortions *portions)
{
	ResourceOwner owner = CurrentResourceOwner;

	CurrentResourceOwner = portions->scan->owner;
	kluster_send_first_portion(portions);
	kluster_check_first_portion(portions);
	CurrentResourceOwner = owner;
}

int
kluster_portion_fields(const KlusterPortions *portions)
{
	return portions == NULL ? 0 : portions->fields;
}

bool
kluster_portions_have_started(const KlusterPortions *portions)
{
	return portions->now.has_started;
}

bool
kluster_portions_want_snapshot(const KlusterPortions *portions)
{
	return has_flag(portions, KLUSTER_PORTIONS_AS_NEEDED) && !has_flag(portions, KLUSTER_PORTIONS_TO_LOCK);
}

/* A row that was inserted since the last portion can belong before those that were returned. */
static bool
is_late(KlusterPortions *portions, TupleTableSlot *entry)
{
	Progress *now = &portions->now;

	if (now->seen == NULL || has_flag(portions, KLUSTER_PORTIONS_TO_LOCK))
		return false;
	if (now->has_last && kluster_comes_before(portions->placement, entry, portions->last))
		return true;
	if (remembers(portions))
	{
		ExecCopySlot(portions->last, entry);
		now->has_last = true;
	}
	return false;
}

bool
kluster_fetch_portions(KlusterPortions *portions, char ***values, unsigned long **lengths)
{
	Progress *now = &portions->now;
	TupleTableSlot *entry = portions->stored;
	KlusterStep step;

	if (!now->has_started)
	{
		send_first(portions, true);
		kluster_check_first_portion(portions);
	}
	if (now->kept != NULL)
		step = read_stored(portions, now->kept) ? KLUSTER_STEP_ENTRY : KLUSTER_STEP_LAST;
	else
		while ((step = next_entry(portions, &entry)) != KLUSTER_STEP_LAST &&
			   (step == KLUSTER_STEP_CUT || is_late(portions, entry)))
			if (step == KLUSTER_STEP_CUT)
				next_portion(portions);
	if (step == KLUSTER_STEP_LAST)
		return false;
	unpack(portions, entry);
	note_seen(portions);
	*values = portions->values;
	*lengths = portions->lengths;
	return true;
}

static bool
is_affected(const KlusterPortions *portions, const List *changed)
{
	const Progress *now = &portions->now;

	if (now->ranges.sent == 0 || now->kept != NULL || now->rest != NULL || portions->scan->done ||
		has_flag(portions, KLUSTER_PORTIONS_TO_LOCK) ||
		(now->is_last && now->ranges.sent == list_length(now->ranges.texts)))
		return false;
	return changed == NIL ? now->needs_snapshot
						  : list_member_oid(changed, linitial_oid(portions->scan->relids));
}

/* It may be called while the conditions of a row are evaluated, so it leaves that row and its memory alone. */
void
kluster_complete_portions(KlusterPortions *portions, const List *changed)
{
	Progress *now = &portions->now;
	MemoryContext scratch;
	MemoryContext caller;
	TupleTableSlot *entry;
	Datum fields;

	if (!is_affected(portions, changed))
		return;
	now->rest = new_store(portions);
	caller = MemoryContextSwitchTo(portions->context);
	entry = MakeSingleTupleTableSlot(portions->entry->tts_tupleDescriptor, &TTSOpsVirtual);
	scratch = AllocSetContextCreate(portions->context, "kluster rest", ALLOCSET_DEFAULT_SIZES);
	MemoryContextSwitchTo(scratch);
	now->is_replaced = !now->is_last;
	if (now->is_replaced)
		send_portion(portions, 0);
	while (receive(portions, &fields) == KLUSTER_STEP_ENTRY)
	{
		tuplestore_puttupleslot(now->rest, begin_entry(entry, fields));
		MemoryContextReset(scratch);
		CHECK_FOR_INTERRUPTS();
	}
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(scratch);
}

void
kluster_stop_portions(KlusterPortions *portions)
{
	Progress *now = &portions->now;

	kluster_skip_needless_rows(&now->ranges);
	kluster_reset_placement(portions->placement);
	if (portions->nulls != NULL)
		kluster_reset_null_order(portions->nulls);
	ExecClearTuple(portions->stored);
	if (now->rest != NULL)
		tuplestore_end(now->rest);
	if (now->kept != NULL)
		tuplestore_end(now->kept);
	MemoryContextReset(portions->context);
	*now = (Progress){0};
}
