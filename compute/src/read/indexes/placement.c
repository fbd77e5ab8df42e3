/*
 * placement.c: sorts runs, and merges the rows that are not computed with the others.
 */
#include "postgres.h"

#include "executor/executor.h"
#include "miscadmin.h"
#include "utils/datum.h"
#include "utils/sortsupport.h"
#include "utils/tuplesort.h"

#include "base/compat.h"
#include "read/indexes/placement.h"

/* Where the entries of a statement are. */
typedef struct Progress
{
	bool has_ahead; /* `ahead_step` is what the source has answered last, and is not used yet */
	KlusterStep ahead_step;
	Tuplesortstate *run;
	TupleTableSlot *bound; /* NULL: no entry of a run that is cut is certain */
	int bound_values;

	bool has_computed; /* the same for the next computed entry in the exact order */
	KlusterStep computed_step;

	Tuplesortstate *missing;
	bool is_merging;
	bool has_missing; /* `next_missing` is not used yet */
} Progress;

struct KlusterPlacement
{
	MemoryContext context;
	TupleDesc entries;
	int count;
	int run_values; /* 0: the places tell the runs */
	AttrNumber *columns;
	Oid *operators;
	Oid *collations;
	bool *nulls_first;
	SortSupport comparers;
	TupleTableSlot *ahead;
	TupleTableSlot *computed;
	TupleTableSlot *next_missing;
	Progress now;
};

KlusterPlacement *
kluster_begin_placement(TupleDesc entries, List *order)
{
	KlusterPlacement *placement = palloc0(sizeof(KlusterPlacement));
	int count = list_length(order);

	placement->context = CurrentMemoryContext;
	placement->entries = entries;
	placement->count = count;
	placement->columns = palloc(sizeof(AttrNumber) * count);
	placement->operators = palloc(sizeof(Oid) * count);
	placement->collations = palloc(sizeof(Oid) * count);
	placement->nulls_first = palloc(sizeof(bool) * count);
	placement->comparers = palloc0(sizeof(SortSupportData) * count);
	for (int i = 0; i < count; i++)
	{
		SortSupport comparer = &placement->comparers[i];
		const List *key = list_nth(order, i);

		placement->columns[i] = (AttrNumber) (KLUSTER_ENTRY_VALUES + i + 1);
		placement->operators[i] = linitial_oid(key);
		comparer->ssup_cxt = CurrentMemoryContext;
		comparer->ssup_collation = placement->collations[i] = lsecond_oid(key);
		comparer->ssup_nulls_first = placement->nulls_first[i] = lthird_oid(key) != 0;
		PrepareSortSupportFromOrderingOp(placement->operators[i], comparer);
	}
	placement->ahead = MakeSingleTupleTableSlot(entries, &TTSOpsMinimalTuple);
	placement->computed = MakeSingleTupleTableSlot(entries, &TTSOpsMinimalTuple);
	placement->next_missing = MakeSingleTupleTableSlot(entries, &TTSOpsMinimalTuple);
	return placement;
}

static void
end_sort(Tuplesortstate **sort)
{
	if (*sort != NULL)
		tuplesort_end(*sort);
	*sort = NULL;
}

void
kluster_reset_placement(KlusterPlacement *placement)
{
	ExecClearTuple(placement->computed);
	ExecClearTuple(placement->next_missing);
	end_sort(&placement->now.run);
	end_sort(&placement->now.missing);
	placement->now = (Progress){0};
}

void
kluster_form_runs_by_values(KlusterPlacement *placement, int values)
{
	placement->run_values = values;
}

void
kluster_bound_cut_run(KlusterPlacement *placement, TupleTableSlot *bound, int values)
{
	placement->now.bound = bound;
	placement->now.bound_values = values;
}

int
kluster_compare_entries(const KlusterPlacement *placement, TupleTableSlot *entry, TupleTableSlot *other,
						int values)
{
	slot_getallattrs(entry);
	slot_getallattrs(other);
	for (int i = 0; i < values; i++)
	{
		int at = KLUSTER_ENTRY_VALUES + i;
		int result = ApplySortComparator(entry->tts_values[at], entry->tts_isnull[at], other->tts_values[at],
										 other->tts_isnull[at], &placement->comparers[i]);

		if (result != 0)
			return result;
	}
	return 0;
}

bool
kluster_comes_before(KlusterPlacement *placement, TupleTableSlot *entry, TupleTableSlot *other)
{
	return kluster_compare_entries(placement, entry, other, placement->count) < 0;
}

static void
add_to_sort(KlusterPlacement *placement, Tuplesortstate **sort, TupleTableSlot *entry)
{
	if (*sort == NULL)
	{
		MemoryContext caller = MemoryContextSwitchTo(placement->context);

		*sort = tuplesort_begin_heap(placement->entries, placement->count, placement->columns,
									 placement->operators, placement->collations, placement->nulls_first,
									 work_mem, NULL, TUPLESORT_NONE);
		MemoryContextSwitchTo(caller);
	}
	tuplesort_puttupleslot(*sort, entry);
}

/* NULL if the row is not computed. */
static bytea *
place_of(TupleTableSlot *entry)
{
	bool is_null;
	Datum place = slot_getattr(entry, KLUSTER_ENTRY_PLACE + 1, &is_null);

	return is_null ? NULL : DatumGetByteaPP(place);
}

static bool
is_same_run(const KlusterPlacement *placement, TupleTableSlot *entry, TupleTableSlot *other)
{
	if (placement->run_values > 0)
		return kluster_compare_entries(placement, entry, other, placement->run_values) == 0;
	return datum_image_eq(PointerGetDatum(place_of(entry)), PointerGetDatum(place_of(other)), false, -1);
}

/* Reads the next computed entry into `ahead`. */
static bool
read_ahead(KlusterPlacement *placement, KlusterEntrySource source, void *argument)
{
	Progress *now = &placement->now;
	TupleTableSlot *entry;

	while ((now->ahead_step = source(argument, &entry)) == KLUSTER_STEP_ENTRY && place_of(entry) == NULL)
	{
		if (now->is_merging)
			elog(ERROR, "a shard has sent the ranges of a statement in another order");
		add_to_sort(placement, &now->missing, entry);
	}
	now->has_ahead = true;
	if (now->ahead_step != KLUSTER_STEP_ENTRY)
		return false;
	ExecCopySlot(placement->ahead, entry);
	return true;
}

/* For an entry of the sorted run. */
static bool
is_certain(const KlusterPlacement *placement, TupleTableSlot *entry)
{
	const Progress *now = &placement->now;
	int result;

	if (now->ahead_step != KLUSTER_STEP_CUT)
		return true;
	result = kluster_compare_entries(placement, entry, now->bound, now->bound_values);
	return result < 0 || (result == 0 && now->bound_values == placement->count);
}

static KlusterStep
next_computed(KlusterPlacement *placement, KlusterEntrySource source, void *argument)
{
	Progress *now = &placement->now;

	if (now->run != NULL && tuplesort_gettupleslot(now->run, true, false, placement->computed, NULL))
		return is_certain(placement, placement->computed) ? KLUSTER_STEP_ENTRY : KLUSTER_STEP_CUT;
	end_sort(&now->run);
	if (!now->has_ahead)
		(void) read_ahead(placement, source, argument);
	if (now->ahead_step != KLUSTER_STEP_ENTRY)
		return now->ahead_step;
	now->has_ahead = false;
	ExecCopySlot(placement->computed, placement->ahead);
	if (VARSIZE_ANY_EXHDR(place_of(placement->computed)) == 0)
		return KLUSTER_STEP_ENTRY;
	do
		add_to_sort(placement, &now->run, placement->ahead);
	while (read_ahead(placement, source, argument) &&
		   is_same_run(placement, placement->computed, placement->ahead));
	if (now->ahead_step == KLUSTER_STEP_CUT && now->bound == NULL)
		return KLUSTER_STEP_CUT;
	tuplesort_performsort(now->run);
	return next_computed(placement, source, argument);
}

KlusterStep
kluster_next_placed(KlusterPlacement *placement, KlusterEntrySource source, void *argument,
					TupleTableSlot **entry)
{
	Progress *now = &placement->now;

	if (!now->has_computed)
		now->computed_step = next_computed(placement, source, argument);
	now->has_computed = true;
	if (now->computed_step == KLUSTER_STEP_CUT)
		return KLUSTER_STEP_CUT;
	if (!now->is_merging && now->missing != NULL)
		tuplesort_performsort(now->missing);
	now->is_merging = true;
	if (!now->has_missing && now->missing != NULL)
	{
		now->has_missing = tuplesort_gettupleslot(now->missing, true, false, placement->next_missing, NULL);
		if (!now->has_missing)
			end_sort(&now->missing);
	}
	if (now->has_missing && (now->computed_step == KLUSTER_STEP_LAST ||
							 kluster_comes_before(placement, placement->next_missing, placement->computed)))
	{
		now->has_missing = false;
		*entry = placement->next_missing;
		return KLUSTER_STEP_ENTRY;
	}
	now->has_computed = now->computed_step != KLUSTER_STEP_ENTRY;
	*entry = placement->computed;
	return now->computed_step;
}
