/*
 * conflict_check.c: checks unique indexes and exclusion constraints after rows were written.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/nbtree.h"
#include "access/table.h"
#include "catalog/dependency.h"
#include "catalog/index.h"
#include "common/hashfn.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "utils/hsearch.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "base/assertion.h"
#include "constraints/conflict_check.h"
#include "constraints/conflict_search.h"
#include "constraints/violation.h"
#include "index/index_values.h"
#include "read/snapshot_rows.h"
#include "remote/transactions/isolation.h"
#include "table/row_stamps.h"

/* A former row is compared with about this many written ones. The shard searches for the others, so that the time does not grow with the square of the rows. */
#define RECENT_ROWS 250

/* After so many, ON CONFLICT leaves the row to the check at the end of the statement. */
#define MOST_WAITS 3

/* A column or expression of the index. */
typedef struct Part
{
	FmgrInfo function; /* of the excluding operator, or the comparison of a unique index */
	Oid collation;
	FmgrInfo output;
} Part;

/* An index whose rows are searched. */
typedef struct Place
{
	Oid index;
	bool reads_all;
	IndexInfo *info;
	KlusterConflictSearch *search; /* NULL: not needed so far */
} Place;

struct KlusterConflictCheck
{
	KlusterKeyCheck check; /* first, so that it is found from there */
	Oid relid;
	Place *own;
	List *places;		   /* all that were needed */
	List *searched_places; /* for `rows`: its own, and perhaps those of other partitions */
	EState *estate;
	TupleDesc type;
	Part *parts;
	MemoryContext kept;
	List *rows;		   /* HeapTuples of `type` */
	int searched;	   /* the first rows, for which `obstacles` is complete */
	KlusterRows found; /* by the last kluster_find_in_partition(), in its caller's memory */
	HTAB *obstacles;   /* digests of the stored rows that conflict with them; NULL: no search yet */
};

/* What a search has found for a written row. */
typedef struct Outcome
{
	int conflicts; /* stored rows that it conflicts with, also itself */
	bool conflicts_with_itself;
	bool is_there;	 /* is one of the stored rows */
	HeapTuple other; /* for an exclusion constraint: the values of another row that it excludes */
} Outcome;

/* The written rows of one search. */
typedef struct Portion
{
	KlusterConflictCheck *check;
	MemoryContext context;
	int count;
	KlusterIndexRow *rows;
	Outcome *outcomes;
	int *order; /* of the rows in a unique index */
} Portion;

static bool
is_unique(const KlusterConflictCheck *check)
{
	return check->own->info->ii_ExclusionOps == NULL;
}

static Place *
place_of(KlusterConflictCheck *check, Oid oid, bool reads_all)
{
	MemoryContext caller;
	Relation index;
	Place *place;
	ListCell *cell;

	foreach(cell, check->places)
		if (((Place *) lfirst(cell))->index == oid && ((Place *) lfirst(cell))->reads_all == reads_all)
			return lfirst(cell);
	caller = MemoryContextSwitchTo(check->estate->es_query_cxt);
	index = index_open(oid, AccessShareLock);
	place = palloc(sizeof(Place));
	*place = (Place){oid, reads_all, BuildIndexInfo(index)};
	place->info->ii_PredicateState = ExecPrepareQual(place->info->ii_Predicate, check->estate);
	index_close(index, AccessShareLock);
	check->places = lappend(check->places, place);
	MemoryContextSwitchTo(caller);
	return place;
}

static KlusterConflictSearch *
search_of(const KlusterConflictCheck *check, Place *place)
{
	MemoryContext caller;
	Relation table;
	Relation index;

	if (place->search != NULL)
		return place->search;
	caller = MemoryContextSwitchTo(check->estate->es_query_cxt);
	table = table_open(IndexGetRelation(place->index, false), AccessShareLock);
	index = index_open(place->index, AccessShareLock);
	place->search = kluster_begin_conflict_search(table, index, place->info, place->reads_all);
	index_close(index, AccessShareLock);
	table_close(table, AccessShareLock);
	MemoryContextSwitchTo(caller);
	return place->search;
}

/* The values of the row in the index; false if it can conflict with none. */
static bool
read_values(KlusterConflictCheck *check, const Place *place, TupleTableSlot *slot, const KlusterIndexRow *row)
{
	ExprContext *context = GetPerTupleExprContext(check->estate);

	context->ecxt_scantuple = slot;
	if (!ExecQual(place->info->ii_PredicateState, context))
		return false;
	kluster_index_values(place->info, slot, check->estate, row->values, row->nulls);
	for (int i = 0; i < check->type->natts && !place->info->ii_NullsNotDistinct; i++)
		if (row->nulls[i])
			return false;
	return true;
}

int
kluster_compare_index_rows(const KlusterConflictCheck *check, const KlusterIndexRow *one,
						   const KlusterIndexRow *other)
{
	for (int i = 0; i < check->type->natts; i++)
	{
		Part *part = &check->parts[i];
		int result = one->nulls[i] || other->nulls[i]
						 ? (int) one->nulls[i] - (int) other->nulls[i]
						 : DatumGetInt32(FunctionCall2Coll(&part->function, part->collation, one->values[i],
														   other->values[i]));

		if (result != 0)
			return result;
	}
	return 0;
}

static bool
conflict(const KlusterConflictCheck *check, const KlusterIndexRow *one, const KlusterIndexRow *other)
{
	if (is_unique(check))
		return kluster_compare_index_rows(check, one, other) == 0;
	for (int i = 0; i < check->type->natts; i++)
	{
		Part *part = &check->parts[i];

		if (!DatumGetBool(
				FunctionCall2Coll(&part->function, part->collation, one->values[i], other->values[i])))
			return false;
	}
	return true;
}

/* Every stored value is read back unchanged, so that its text is the same. */
static bool
have_same_text(const KlusterConflictCheck *check, const KlusterIndexRow *one, const KlusterIndexRow *other)
{
	for (int i = 0; i < check->type->natts; i++)
	{
		FmgrInfo *output = &check->parts[i].output;

		if (strcmp(OutputFunctionCall(output, one->values[i]),
				   OutputFunctionCall(output, other->values[i])) != 0)
			return false;
	}
	return true;
}

/* Notes whether a stored row is the written one, and whether both exclude each other. */
static void
note_excluding(Portion *portion, const KlusterIndexRow *stored, int number)
{
	Outcome *outcome = &portion->outcomes[number];
	bool excludes = conflict(portion->check, stored, &portion->rows[number]);
	bool same;

	if (!excludes && (outcome->is_there || outcome->conflicts_with_itself))
		return;
	same = have_same_text(portion->check, stored, &portion->rows[number]);
	if (excludes && (outcome->other == NULL || (!same && outcome->conflicts < 2)))
	{
		MemoryContext caller = MemoryContextSwitchTo(portion->context);

		outcome->other = heap_form_tuple(portion->check->type, stored->values, stored->nulls);
		MemoryContextSwitchTo(caller);
	}
	outcome->is_there = outcome->is_there || same;
	outcome->conflicts += excludes ? 1 : 0;
}

/* Counts a stored row for the last written one with its key, which PostgreSQL would name. */
static void
note_equal(Portion *portion, const KlusterIndexRow *stored)
{
	int low = 0;
	int high = portion->count;

	while (low < high)
	{
		int middle = (low + high) / 2;

		if (kluster_compare_index_rows(portion->check, &portion->rows[portion->order[middle]], stored) <= 0)
			low = middle + 1;
		else
			high = middle;
	}
	if (low == 0 || !conflict(portion->check, &portion->rows[portion->order[low - 1]], stored))
		return;
	portion->outcomes[portion->order[low - 1]].is_there = true;
	portion->outcomes[portion->order[low - 1]].conflicts++;
}

static int
compare_numbers(const void *one, const void *other, void *argument)
{
	const Portion *portion = argument;
	int first = *(const int *) one;
	int second = *(const int *) other;
	int result = kluster_compare_index_rows(portion->check, &portion->rows[first], &portion->rows[second]);

	return result != 0 ? result : first - second;
}

static KlusterIndexRow
row_of(const KlusterConflictCheck *check, HeapTuple tuple)
{
	KlusterIndexRow row = {palloc(sizeof(Datum) * check->type->natts),
						   palloc(sizeof(bool) * check->type->natts)};

	heap_deform_tuple(tuple, check->type, row.values, row.nulls);
	return row;
}

KlusterIndexRow *
kluster_copy_index_row(const KlusterConflictCheck *check, const KlusterIndexRow *row)
{
	KlusterIndexRow *copy = palloc(sizeof(KlusterIndexRow));

	*copy = row_of(check, heap_form_tuple(check->type, row->values, row->nulls));
	return copy;
}

/* In the current memory context. */
static Portion
portion_at(KlusterConflictCheck *check, int first)
{
	Portion portion = {.check = check,
					   .context = CurrentMemoryContext,
					   .count = list_length(check->rows) - first};
	ListCell *cell;

	foreach(cell, check->searched_places)
		portion.count = Min(portion.count, kluster_conflicts_at_once(search_of(check, lfirst(cell))));
	portion.rows = palloc(sizeof(KlusterIndexRow) * portion.count);
	portion.outcomes = palloc0(sizeof(Outcome) * portion.count);
	portion.order = palloc(sizeof(int) * portion.count);
	for (int i = 0; i < portion.count; i++)
	{
		portion.rows[i] = row_of(check, list_nth(check->rows, first + i));
		portion.outcomes[i].conflicts_with_itself = conflict(check, &portion.rows[i], &portion.rows[i]);
		portion.order[i] = i;
	}
	if (is_unique(check))
		qsort_arg(portion.order, portion.count, sizeof(int), compare_numbers, &portion);
	return portion;
}

/* Reads the next stored row that is in the index. Until the end, the current memory context is one that the next call resets. */
static TupleTableSlot *
next_stored(KlusterConflictCheck *check, const Place *place, const KlusterIndexRow *stored,
			MemoryContext caller)
{
	TupleTableSlot *slot;

	MemoryContextSwitchTo(GetPerTupleMemoryContext(check->estate));
	do
	{
		CHECK_FOR_INTERRUPTS();
		ResetPerTupleExprContext(check->estate);
		slot = kluster_next_conflict_candidate(place->search);
	} while (slot != NULL && !read_values(check, place, slot, stored));
	if (slot == NULL)
		MemoryContextSwitchTo(caller);
	return slot;
}

/*
 * The number of a row that violates the constraint; -1 if there is none. A written row may not be stored any more: ON CONFLICT has
 * skipped it, or it has other values at the commit. These have their own check.
 */
static int
find_violation(Portion *portion, const char *locking)
{
	KlusterConflictCheck *check = portion->check;
	Datum values[INDEX_MAX_KEYS];
	bool nulls[INDEX_MAX_KEYS];
	KlusterIndexRow stored = {values, nulls};
	ListCell *cell;

	foreach(cell, check->searched_places)
	{
		kluster_start_conflict_search(search_of(check, lfirst(cell)), portion->rows, portion->count, locking);
		while (next_stored(check, lfirst(cell), &stored, portion->context) != NULL)
		{
			if (is_unique(check))
				note_equal(portion, &stored);
			for (int i = 0; !is_unique(check) && i < portion->count; i++)
				note_excluding(portion, &stored, i);
		}
	}
	for (int i = 0; i < portion->count; i++)
	{
		const Outcome *outcome = &portion->outcomes[i];

		if (outcome->is_there && outcome->conflicts > (outcome->conflicts_with_itself ? 1 : 0))
			return i;
	}
	return -1;
}

static void
raise_violation(const Portion *portion, int number)
{
	Relation relation = table_open(portion->check->relid, AccessShareLock);
	Relation index = index_open(portion->check->own->index, AccessShareLock);
	char *key = BuildIndexValueDescription(index, portion->rows[number].values, portion->rows[number].nulls);
	KlusterIndexRow other;

	if (kluster_searches_others(portion->check))
		kluster_before_duplicate_error(InvalidOid);
	if (is_unique(portion->check))
		kluster_raise_duplicate(relation, index, key);
	other = row_of(portion->check, portion->outcomes[number].other);
	ereport(ERROR, (errcode(ERRCODE_EXCLUSION_VIOLATION),
					errmsg("conflicting key value violates exclusion constraint \"%s\"",
						   RelationGetRelationName(index)),
					key == NULL ? errdetail("Key conflicts with existing key.")
								: errdetail("Key %s conflicts with existing key %s.", key,
											BuildIndexValueDescription(index, other.values, other.nulls)),
					errtableconstraint(relation, RelationGetRelationName(index))));
}

/* The violation is searched once more, because whoever has just ended may have removed it. */
static bool
is_settled(KlusterConflictCheck *check, int first, int number)
{
	Portion again = portion_at(check, first);
	ListCell *cell;

	foreach(cell, check->searched_places)
		if (!kluster_are_candidates_settled(search_of(check, lfirst(cell)), &again.rows[number], 0))
			return false;
	return find_violation(&again, "") == number;
}

/* Without `locking`, it raises no error for a row that another transaction may be removing. */
static bool
is_violated(const KlusterKeyCheck *key_check, const char *locking, bool raises)
{
	KlusterConflictCheck *check = (KlusterConflictCheck *) unconstify(KlusterKeyCheck *, key_check);
	MemoryContext scratch =
		AllocSetContextCreate(CurrentMemoryContext, "kluster conflicts", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(scratch);
	int found = -1;

	for (int first = 0; first < list_length(check->rows) && found < 0;)
	{
		Portion portion = portion_at(check, first);

		found = find_violation(&portion, locking);
		if (found >= 0 && raises && (*locking != '\0' || is_settled(check, first, found)))
			raise_violation(&portion, found);
		first += portion.count;
		MemoryContextReset(scratch);
	}
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(scratch);
	return found >= 0;
}

static void
run(const KlusterKeyCheck *check)
{
	(void) is_violated(check, " FOR SHARE", true);
}

/*
 * First without locks. If there is another row, both this transaction and others may still change it, and locks that
 * several of them share would cause deadlocks.
 */
static bool
finds(const KlusterKeyCheck *check)
{
	return is_violated(check, "", false) || is_violated(check, " FOR SHARE", false);
}

static bool
searches(const KlusterKeyCheck *check, Oid relid)
{
	ListCell *cell;

	foreach(cell, ((const KlusterConflictCheck *) check)->searched_places)
		if (IndexGetRelation(((const Place *) lfirst(cell))->index, true) == relid)
			return true;
	return false;
}

TupleDesc
kluster_index_row_type(Relation table, Relation index)
{
	TupleDesc row = CreateTemplateTupleDesc(index->rd_index->indnkeyatts);

	for (int i = 0; i < row->natts; i++)
	{
		Oid type;
		int32 modifier;

		kluster_index_value_type(table, index, i, &type, &modifier);
		TupleDescInitEntry(row, (AttrNumber) (i + 1), NULL, type, modifier, 0);
	}
	return row;
}

static void
begin_part(KlusterConflictCheck *check, Relation index, int position)
{
	Part *part = &check->parts[position];
	Oid input = index->rd_opcintype[position];
	Oid output;
	bool is_varlena;

	part->collation = index->rd_indcollation[position];
	fmgr_info(is_unique(check) ? get_opfamily_proc(index->rd_opfamily[position], input, input, BTORDER_PROC)
							   : check->own->info->ii_ExclusionProcs[position],
			  &part->function);
	getTypeOutputInfo(TupleDescAttr(check->type, position)->atttypid, &output, &is_varlena);
	fmgr_info(output, &part->output);
}

KlusterConflictCheck *
kluster_begin_conflict_check(Oid relid, Oid index_oid)
{
	KlusterConflictCheck *check = palloc0(sizeof(KlusterConflictCheck));
	Relation table = table_open(relid, AccessShareLock);
	Relation index = index_open(index_oid, AccessShareLock);

	check->check = (KlusterKeyCheck){.constraint = get_index_constraint(index_oid),
									 .changed = relid,
									 .run = run,
									 .finds = finds,
									 .searches = searches};
	check->relid = relid;
	check->estate = CreateExecutorState();
	check->own = place_of(check, index_oid, false);
	check->searched_places = list_make1(check->own);
	check->type = kluster_index_row_type(table, index);
	check->parts = palloc(sizeof(Part) * check->type->natts);
	for (int i = 0; i < check->type->natts; i++)
		begin_part(check, index, i);
	check->kept = AllocSetContextCreate(CurrentMemoryContext, "kluster written rows", ALLOCSET_DEFAULT_SIZES);
	index_close(index, AccessShareLock);
	table_close(table, AccessShareLock);
	return check;
}

/* In the current memory context; NULL if the row can conflict with none. */
static HeapTuple
tuple_of(KlusterConflictCheck *check, TupleTableSlot *slot)
{
	Datum values[INDEX_MAX_KEYS];
	bool nulls[INDEX_MAX_KEYS];
	KlusterIndexRow row = {values, nulls};
	HeapTuple tuple =
		read_values(check, check->own, slot, &row) ? heap_form_tuple(check->type, values, nulls) : NULL;

	ResetPerTupleExprContext(check->estate);
	return tuple;
}

bool
kluster_add_conflicting(KlusterConflictCheck *check, TupleTableSlot *row)
{
	MemoryContext caller = MemoryContextSwitchTo(check->kept);
	HeapTuple tuple = tuple_of(check, row);

	if (tuple != NULL)
		check->rows = lappend(check->rows, tuple);
	MemoryContextSwitchTo(caller);
	return tuple != NULL;
}

static KlusterIndexRow *
allocated_row(const KlusterConflictCheck *check, HeapTuple tuple)
{
	KlusterIndexRow *row = palloc(sizeof(KlusterIndexRow));

	*row = row_of(check, tuple);
	return row;
}

KlusterIndexRow *
kluster_values_in_index(KlusterConflictCheck *check, TupleTableSlot *row)
{
	HeapTuple tuple = tuple_of(check, row);

	return tuple == NULL ? NULL : allocated_row(check, tuple);
}

KlusterIndexRow *
kluster_added_values(const KlusterConflictCheck *check, int number)
{
	return allocated_row(check, list_nth(check->rows, number));
}

void
kluster_search_also(KlusterConflictCheck *check, Oid index)
{
	/* The list has its first member already, so it stays in its memory context. */
	check->searched_places = list_append_unique_ptr(check->searched_places, place_of(check, index, false));
}

void
kluster_search_no_others(KlusterConflictCheck *check)
{
	check->searched_places = list_truncate(check->searched_places, 1);
}

void
kluster_await_other_partitions(KlusterConflictCheck *check)
{
	List *places = check->searched_places;

	check->searched_places = list_copy_tail(places, 1);
	(void) is_violated(&check->check, " FOR SHARE", false);
	check->searched_places = places;
}

void
kluster_refuse_settled_conflicts(KlusterConflictCheck *check)
{
	(void) is_violated(&check->check, "", true);
}

bool
kluster_searches_others(const KlusterConflictCheck *check)
{
	return list_length(check->searched_places) > 1;
}

static uint64
digest_of(const KlusterConflictCheck *check, const KlusterIndexRow *row)
{
	uint64 digest = 0;

	for (int i = 0; i < check->type->natts; i++)
	{
		const char *text = row->nulls[i] ? "" : OutputFunctionCall(&check->parts[i].output, row->values[i]);

		digest = hash_bytes_extended((const unsigned char *) text, (int) strlen(text), digest);
	}
	return digest;
}

/* Whichever changes the shard has got, the rows that the statement has not reached still have their former values. */
static void
find_obstacles(KlusterConflictCheck *check)
{
	HASHCTL control = {.keysize = sizeof(uint64), .entrysize = sizeof(uint64), .hcxt = check->kept};
	Portion portion = portion_at(check, check->searched);
	Datum values[INDEX_MAX_KEYS];
	bool nulls[INDEX_MAX_KEYS];
	KlusterIndexRow stored = {values, nulls};

	if (check->obstacles == NULL)
		check->obstacles =
			hash_create("kluster obstacles", RECENT_ROWS, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	kluster_start_conflict_search(search_of(check, check->own), portion.rows, portion.count, "");
	while (next_stored(check, check->own, &stored, portion.context) != NULL)
		for (int i = 0; i < portion.count; i++)
			if (conflict(check, &stored, &portion.rows[i]))
			{
				(void) hash_search(check->obstacles, &(uint64){digest_of(check, &stored)}, HASH_ENTER, NULL);
				break;
			}
	check->searched += portion.count;
}

void
kluster_check_former_row(KlusterConflictCheck *check, TupleTableSlot *row)
{
	Outcome outcome = {.other = tuple_of(check, row)};
	KlusterIndexRow former;
	bool is_obstacle;

	if (outcome.other == NULL)
		return;
	former = row_of(check, outcome.other);
	is_obstacle =
		check->obstacles != NULL &&
		hash_search(check->obstacles, &(uint64){digest_of(check, &former)}, HASH_FIND, NULL) != NULL;
	for (int i = is_obstacle ? 0 : check->searched; i < list_length(check->rows); i++)
	{
		KlusterIndexRow written = row_of(check, list_nth(check->rows, i));

		if (conflict(check, &former, &written))
			raise_violation(&(Portion){.check = check, .rows = &written, .outcomes = &outcome}, 0);
	}
	while (list_length(check->rows) - check->searched > RECENT_ROWS)
		find_obstacles(check);
}

void
kluster_clear_conflict_check(KlusterConflictCheck *check)
{
	MemoryContextReset(check->kept);
	check->rows = NIL;
	kluster_search_no_others(check);
	check->searched = 0;
	check->obstacles = NULL;
}

KlusterKeyCheck *
kluster_conflict_key_check(KlusterConflictCheck *check)
{
	return &check->check;
}

KlusterKeyCheck *
kluster_copy_conflict_check(const KlusterConflictCheck *check)
{
	KlusterConflictCheck *copy = kluster_begin_conflict_check(check->relid, check->own->index);
	ListCell *cell;

	foreach(cell, check->rows)
		copy->rows = lappend(copy->rows, heap_copytuple(lfirst(cell)));
	for_each_from(cell, check->searched_places, 1)
		kluster_search_also(copy, ((const Place *) lfirst(cell))->index);
	/* Now, because the check may run when a later statement has changed the names in the catalogs, but not yet on the shard. */
	foreach(cell, copy->searched_places)
		(void) search_of(copy, lfirst(cell));
	return &copy->check;
}

static char *
first_conflict(KlusterConflictCheck *check, const KlusterIndexRow *row, const char *locking)
{
	MemoryContext caller = CurrentMemoryContext;
	Datum values[INDEX_MAX_KEYS];
	bool nulls[INDEX_MAX_KEYS];
	KlusterIndexRow stored = {values, nulls};
	char *found = NULL;

	kluster_start_conflict_search(search_of(check, check->own), row, 1, locking);
	while (next_stored(check, check->own, &stored, caller) != NULL)
		if (found == NULL && conflict(check, &stored, row))
			found = MemoryContextStrdup(caller, kluster_candidate_condition(check->own->search));
	return found;
}

/* The writer for whom a search waits can move its row to a place that was searched before. So only a search that has not waited shows that there is none. */
static char *
locked_conflict(KlusterConflictCheck *check, const KlusterIndexRow *row, const char *locking)
{
	char *found = NULL;

	for (int waits = 0; found == NULL && waits < MOST_WAITS; waits++)
	{
		found = first_conflict(check, row, psprintf("%s NOWAIT", locking));
		if (found != NULL || !kluster_search_has_met_lock(check->own->search))
			break;
		found = first_conflict(check, row, locking);
	}
	return found;
}

char *
kluster_find_conflict(KlusterConflictCheck *check, TupleTableSlot *slot, const char *locking)
{
	HeapTuple tuple = tuple_of(check, slot);
	KlusterIndexRow row;
	char *found;

	if (tuple == NULL)
		return NULL;
	row = row_of(check, tuple);
	found = locked_conflict(check, &row, locking);
	if (found == NULL)
		return NULL;
	check->found = kluster_rows_of(check->relid, found);
	kluster_require_found_in_snapshot(check);
	return found;
}

TupleTableSlot *
kluster_find_in_partition(KlusterConflictCheck *check, Oid index, const KlusterIndexRow *row,
						  const char *locking, bool reads_all)
{
	MemoryContext caller = CurrentMemoryContext;
	Place *place = place_of(check, index, reads_all);
	Datum values[INDEX_MAX_KEYS];
	bool nulls[INDEX_MAX_KEYS];
	KlusterIndexRow stored = {values, nulls};
	TupleTableSlot *candidate;
	TupleTableSlot *found = NULL;

	kluster_start_conflict_search(search_of(check, place), row, 1, locking);
	while ((candidate = next_stored(check, place, &stored, caller)) != NULL)
	{
		if (found != NULL || !conflict(check, &stored, row))
			continue;
		MemoryContextSwitchTo(caller);
		found =
			ExecCopySlot(MakeSingleTupleTableSlot(candidate->tts_tupleDescriptor, &TTSOpsVirtual), candidate);
		found->tts_tableOid = IndexGetRelation(index, false);
		check->found = kluster_rows_of(found->tts_tableOid, kluster_candidate_condition(place->search));
	}
	return found;
}

TupleTableSlot *
kluster_find_settled(KlusterConflictCheck *check, Oid index, const KlusterIndexRow *row, bool reads_all,
					 int waits)
{
	const KlusterRows *rows = &check->found;
	TupleTableSlot *found;

	/* First, because a row that is found earlier may be deleted by then. */
	if (!kluster_are_candidates_settled(search_of(check, place_of(check, index, reads_all)), row, waits))
		return NULL;
	found = kluster_find_in_partition(check, index, row, "", reads_all);
	if (found != NULL && kluster_uses_snapshots())
		kluster_before_read(
			&(KlusterRead){rows->shard,
						   psprintf("SELECT " KLUSTER_BIRTH ", " KLUSTER_ROW_VERSION " FROM %s WHERE %s",
									rows->table, rows->condition),
						   rows->relid, true});
	return found;
}

void
kluster_require_found_in_snapshot(const KlusterConflictCheck *check)
{
	KLUSTER_ASSERT(OidIsValid(check->found.relid));
	if (kluster_uses_snapshots())
		(void) kluster_lock_unchanged(&check->found, KLUSTER_LOCK_ROW, " FOR SHARE");
}
