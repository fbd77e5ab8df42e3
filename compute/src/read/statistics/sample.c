/*
 * sample.c: a random sample of a table (see sample.h).
 */
#include "postgres.h"

#include <math.h>

#include "access/htup_details.h"
#include "access/table.h"
#include "common/pg_prng.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "read/deparse.h"
#include "read/statistics/estimate.h"
#include "read/statistics/queries.h"
#include "read/statistics/ranges.h"
#include "read/statistics/sample.h"
#include "remote/connection.h"
#include "remote/connections/level.h"
#include "remote/connections/settle.h"
#include "remote/statements/together.h"
#include "table/keys/overflow.h"
#include "table/mirrors.h"
#include "types/value.h"

/* A table is read completely if it has at most this many times the wanted rows, or at most the second number of rows. */
#define SMALL_FACTOR 2
#define ALWAYS_SMALL 200

/* The shard scans a partition of up to so many times the wanted rows, and returns a few more than these. */
#define SCANNED_FACTOR 20
#define SPARE_FACTOR 1.1

#define WANTED_PER_PLACE 5
#define PLACES_PER_RANGE 24
#define FEWEST_RANGES 8
#define MOST_RANGES 1024

/* The row after a gap is met by many places, so a random number of rows is skipped. */
#define LONGEST_RUN 8

/* A range that yields less of its share has its rows in a few clumps, which are then read in a run. */
#define LEAST_YIELD 0.7

/* With the default statistics target; such a sample may take maintenance_work_mem. */
#define USUAL_ROWS 30000.0
#define LEAST_BYTES (1024 * 1024)

/* InnoDB's number of rows comes from 20 pages. These are factors between it and the true number. */
#define USUAL_ERROR 1.2
#define OUTDATED_FACTOR 2.5

/* From a table without a known key, the shard returns this many times the wanted rows. */
#define SCAN_FACTOR 10.0

typedef struct Taken
{
	HeapTuple row;
	double position;		/* in a scan */
	KlusterKeyPlace *place; /* NULL in a scan */
	int range;
} Taken;

typedef struct Sample
{
	Relation relation;
	KlusterTable *table;
	char *columns;
	KlusterCodec **codecs; /* NULL for a dropped column */
	int wanted;
	double bytes_left;
	List *taken;
	MemoryContext scratch;

	KlusterKeySpace *space;
	List *searches; /* that are being sent */
} Sample;

typedef struct Search
{
	int range;
	char *ending;
} Search;

static void
prepare_columns(Sample *sample)
{
	TupleDesc description = RelationGetDescr(sample->relation);
	StringInfoData names;

	initStringInfo(&names);
	sample->codecs = palloc0(sizeof(KlusterCodec *) * (description->natts + 1));
	for (int i = 0; i < description->natts; i++)
	{
		Form_pg_attribute column = TupleDescAttr(description, i);

		if (column->attisdropped)
			continue;
		sample->codecs[i] = kluster_codec(column->atttypid, column->atttypmod);
		appendStringInfoString(&names, names.len == 0 ? "" : ", ");
		kluster_append_whole_column(&names, RelationGetRelid(sample->relation), column->attnum, NULL);
	}
	sample->columns = names.len == 0 ? "1" : names.data;
}

static Taken *
take_row(Sample *sample, char **values, unsigned long *lengths)
{
	TupleDesc description = RelationGetDescr(sample->relation);
	Taken *taken = palloc0(sizeof(Taken));
	MemoryContext caller = MemoryContextSwitchTo(sample->scratch);
	Datum *datums = palloc0(sizeof(Datum) * (description->natts + 1));
	bool *nulls = palloc(sizeof(bool) * (description->natts + 1));

	for (int i = 0, at = 0; i < description->natts; i++)
	{
		nulls[i] = sample->codecs[i] == NULL || values[at] == NULL;
		if (!nulls[i])
			datums[i] = kluster_read_value(sample->codecs[i], values[at], lengths[at]);
		if (sample->codecs[i] != NULL)
			at++;
	}
	MemoryContextSwitchTo(caller);
	taken->row = heap_form_tuple(description, datums, nulls);
	MemoryContextReset(sample->scratch);
	sample->bytes_left -= taken->row->t_len;
	return taken;
}

static void
drop_row(Sample *sample, Taken *taken)
{
	sample->bytes_left += taken->row->t_len;
	heap_freetuple(taken->row);
	pfree(taken);
}

static int
in_table_order(const ListCell *first, const ListCell *second)
{
	const Taken *one = lfirst(first);
	const Taken *other = lfirst(second);

	if (one->place != NULL)
		return kluster_compare_places(one->place, other->place);
	return (one->position > other->position) - (one->position < other->position);
}

static char *
scan_text(const Sample *sample, const char *ending)
{
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfo(&sql, "SELECT %s FROM ", sample->columns);
	kluster_append_table(&sql, sample->table);
	appendStringInfo(&sql, " %s", ending);
	return sql.data;
}

/* Chooses among the rows of a query with equal probability. Returns their number; -1 if they take too much memory. */
static double
choose_rows(Sample *sample, KlusterResult *result)
{
	char **values;
	unsigned long *lengths;
	double seen = 0;

	for (; sample->bytes_left > 0 && kluster_fetch(result, &values, &lengths); seen++)
	{
		double slot =
			seen < sample->wanted ? seen : floor(pg_prng_double(&pg_global_prng_state) * (seen + 1));
		Taken *taken;

		if (slot >= sample->wanted)
			continue;
		taken = take_row(sample, values, lengths);
		taken->position = seen;
		if (seen < sample->wanted)
			sample->taken = lappend(sample->taken, taken);
		else
		{
			drop_row(sample, list_nth(sample->taken, (int) slot));
			lfirst(list_nth_cell(sample->taken, (int) slot)) = taken;
		}
	}
	list_sort(sample->taken, in_table_order);
	return sample->bytes_left > 0 ? seen : -1;
}

static double
scan(Sample *sample, const char *ending)
{
	uint32 shard = kluster_reading_shard(sample->table->shard);
	KlusterResult *result = kluster_query(kluster_connection(shard, KLUSTER_READ), scan_text(sample, ending));
	double seen = choose_rows(sample, result);

	kluster_end_query(shard, result);
	return seen;
}

static int64
most_to_read(const Sample *sample)
{
	return Max((int64) sample->wanted * SMALL_FACTOR, ALWAYS_SMALL);
}

/* The margin is for the error of the estimate. */
static bool
is_small(const Sample *sample, double total)
{
	return total <= most_to_read(sample) * 0.75;
}

/* Returns false, and takes nothing, if the table is larger than its estimate or has very long rows. */
static bool
read_small_table(Sample *sample, double *total)
{
	int64 most = most_to_read(sample);
	double seen;
	ListCell *cell;

	if (!is_small(sample, *total))
		return false;
	seen = scan(sample, psprintf("LIMIT " INT64_FORMAT, most + 1));
	if (seen >= 0 && seen <= most)
	{
		*total = seen;
		return true;
	}
	*total = Max(*total, Max(seen, list_length(sample->taken)));
	foreach(cell, sample->taken)
		drop_row(sample, lfirst(cell));
	sample->taken = NIL;
	return false;
}

/* Only tables that were defined in MySQL can lack a key. */
static void
read_without_key(Sample *sample, double *total)
{
	double fraction = Min(1, sample->wanted * SCAN_FACTOR / Max(*total, 1));

	sample->bytes_left = HUGE_VAL;
	*total = scan(sample, psprintf("WHERE RAND() < %.12f", fraction)) / fraction;
}

static bool
take_found_row(void *state, int query, char **values, unsigned long *lengths)
{
	Sample *sample = state;
	Taken *taken = take_row(sample, values + sample->space->count, lengths + sample->space->count);

	taken->place = kluster_place_of_row(sample->space, values, lengths);
	taken->range = ((Search *) list_nth(sample->searches, query))->range;
	sample->taken = lappend(sample->taken, taken);
	return sample->bytes_left > 0;
}

/* At a random position of the list, because a sample of long rows ends early. */
static void
add_search(Sample *sample, List *ranges, int number, int skipped, int rows)
{
	const KlusterKeyRange *range = list_nth(ranges, number);
	Search *search = palloc(sizeof(Search));
	MemoryContext caller = MemoryContextSwitchTo(sample->scratch);
	char *condition =
		kluster_rows_from(sample->space, kluster_random_place(sample->space, range->first, range->last));
	ListCell *other;

	MemoryContextSwitchTo(caller);
	search->range = number;
	search->ending =
		psprintf("WHERE %s ORDER BY %s LIMIT %d OFFSET %d", condition, sample->space->names, rows, skipped);
	MemoryContextReset(sample->scratch);
	sample->searches = lappend(sample->searches, search);
	other = list_nth_cell(sample->searches, (int) pg_prng_uint64_range(&pg_global_prng_state, 0,
																	   list_length(sample->searches) - 1));
	llast(sample->searches) = lfirst(other);
	lfirst(other) = search;
}

/* Keeps each row once. Returns false if the memory is used up. */
static bool
run_searches(Sample *sample)
{
	KlusterQueries queries = {.shard = sample->space->shard,
							  .columns = psprintf("%s, %s", sample->space->names, sample->columns),
							  .source = sample->space->source,
							  .take = take_found_row,
							  .state = sample};
	List *distinct = NIL;
	bool is_complete;
	ListCell *cell;

	foreach(cell, sample->searches)
		queries.endings = lappend(queries.endings, ((Search *) lfirst(cell))->ending);
	is_complete = kluster_run_queries(&queries);
	sample->searches = NIL;
	list_sort(sample->taken, in_table_order);
	foreach(cell, sample->taken)
		if (distinct == NIL || in_table_order(list_last_cell(distinct), cell) != 0)
			distinct = lappend(distinct, lfirst(cell));
	sample->taken = distinct;
	return is_complete;
}

static void
search_ranges(Sample *sample, List *ranges, int places)
{
	double per_row = places / kluster_rows_of_ranges(ranges);
	int *shares = palloc(sizeof(int) * list_length(ranges));
	int *yields = palloc0(sizeof(int) * list_length(ranges));
	double rest = pg_prng_double(&pg_global_prng_state);
	ListCell *cell;

	for (int i = 0; i < list_length(ranges); i++)
	{
		rest += ((KlusterKeyRange *) list_nth(ranges, i))->rows * per_row;
		shares[i] = (int) rest;
		rest -= shares[i];
		for (int place = 0; place < shares[i]; place++)
			add_search(sample, ranges, i,
					   (int) pg_prng_uint64_range(&pg_global_prng_state, 0, LONGEST_RUN - 1), 1);
	}
	if (!run_searches(sample))
		return;
	foreach(cell, sample->taken)
		yields[((Taken *) lfirst(cell))->range]++;
	for (int i = 0; i < list_length(ranges); i++)
		if (yields[i] < shares[i] * LEAST_YIELD)
			add_search(sample, ranges, i, LONGEST_RUN, shares[i] - yields[i]);
	(void) run_searches(sample);
}

/*
 * The sum of the ranges comes from many more pages than InnoDB's number for the table. But it includes deleted rows until they are purged,
 * and may be doubled. So it counts only as far as the error of InnoDB's number reaches, unless that is out of date, as after a crash.
 */
static double
better_total(double table_rows, double sum)
{
	return sum > table_rows * OUTDATED_FACTOR ? sum : Min(sum, table_rows * USUAL_ERROR);
}

static void
read_random_places(Sample *sample, double *total)
{
	int places = (sample->wanted + WANTED_PER_PLACE - 1) / WANTED_PER_PLACE;
	List *ranges =
		kluster_key_ranges(sample->space, Min(Max(places / PLACES_PER_RANGE, FEWEST_RANGES), MOST_RANGES),
						   Max(*total, 1));

	*total = better_total(*total, kluster_rows_of_ranges(ranges));
	if (ranges != NIL)
		search_ranges(sample, ranges, places);
}

static Sample
begin_sample(Relation relation, int wanted)
{
	Sample sample = {.relation = relation,
					 .table = kluster_table(RelationGetRelid(relation)),
					 .wanted = wanted,
					 .bytes_left = LEAST_BYTES + maintenance_work_mem * 1024.0 * wanted / USUAL_ROWS,
					 .scratch = AllocSetContextCreate(CurrentMemoryContext, "kluster sampled row",
													  ALLOCSET_DEFAULT_SIZES)};

	prepare_columns(&sample);
	return sample;
}

static int
copy_rows(const Sample *sample, HeapTuple *rows)
{
	int count = Min(list_length(sample->taken), sample->wanted);

	for (int i = 0; i < count; i++)
		rows[i] = heap_copytuple(((Taken *) list_nth(sample->taken, i))->row);
	return count;
}

int
kluster_sample(Relation relation, HeapTuple *rows, int wanted, double *total)
{
	MemoryContext own = AllocSetContextCreate(CurrentMemoryContext, "kluster sample", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(own);
	Sample sample = begin_sample(relation, wanted);
	int count;

	*total = kluster_rows_at_shard(sample.table);
	if (!read_small_table(&sample, total))
	{
		sample.space = kluster_key_space(sample.table);
		if (sample.space != NULL)
			read_random_places(&sample, total);
		else
			read_without_key(&sample, total);
	}
	MemoryContextSwitchTo(caller);
	count = copy_rows(&sample, rows);
	MemoryContextDelete(own);
	*total = Max(rint(*total), count);
	return count;
}

typedef struct PartScan
{
	KlusterPartQuery query; /* first, so that a list of these is one of queries */
	KlusterPartSample *part;
	Sample sample;
	double fraction; /* of the rows that the shard returns */
} PartScan;

static PartScan *
begin_part_scan(KlusterPartSample *part)
{
	PartScan *scan = palloc0(sizeof(PartScan));
	Relation relation = table_open(part->relid, NoLock);

	scan->part = part;
	scan->sample = begin_sample(relation, part->wanted);
	scan->fraction = is_small(&scan->sample, part->total) ? 1 : part->wanted * SPARE_FACTOR / part->total;
	scan->query.sql = scan_text(&scan->sample, psprintf("WHERE RAND() < %.12f LIMIT " INT64_FORMAT,
														scan->fraction, most_to_read(&scan->sample) + 1));
	scan->query.connection =
		kluster_connection(kluster_reading_shard(scan->sample.table->shard), KLUSTER_READ);
	scan->query.context = CurrentMemoryContext;
	for (int i = 0; i < RelationGetDescr(relation)->natts; i++)
	{
		Form_pg_attribute column = TupleDescAttr(RelationGetDescr(relation), i);

		if (!column->attisdropped)
			scan->query.types =
				kluster_with_field_type(scan->query.types, column->atttypid, column->atttypmod);
	}
	return scan;
}

/* A partition gets no sample if its estimate was far off, or if its rows are very long. */
static void
end_part_scan(PartScan *scan, MemoryContext lasting)
{
	MemoryContext own = AllocSetContextCreate(CurrentMemoryContext, "kluster sample", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(own);
	double seen = choose_rows(&scan->sample, scan->query.result);
	KlusterPartSample *part = scan->part;

	kluster_close(scan->query.result);
	MemoryContextSwitchTo(lasting);
	if (seen <= most_to_read(&scan->sample) && seen >= (scan->fraction == 1 ? 0 : part->wanted / 2))
	{
		part->rows = palloc(sizeof(HeapTuple) * part->wanted);
		part->count = copy_rows(&scan->sample, part->rows);
		part->total = rint(seen / scan->fraction);
	}
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(own);
	table_close(scan->sample.relation, NoLock);
}

void
kluster_sample_together(const List *parts)
{
	MemoryContext own =
		AllocSetContextCreate(CurrentMemoryContext, "kluster samples", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(own);
	List *scans = NIL;
	const ListCell *cell;

	foreach(cell, parts)
	{
		KlusterPartSample *part = lfirst(cell);

		if (part->wanted > 0 && part->total <= Max((double) part->wanted * SCANNED_FACTOR, ALWAYS_SMALL))
			scans = lappend(scans, begin_part_scan(part));
	}
	kluster_start_together(scans, kluster_writing_level());
	foreach(cell, scans)
		end_part_scan(lfirst(cell), caller);
	/* As kluster_end_query() does. */
	foreach(cell, scans)
		kluster_settle(((PartScan *) lfirst(cell))->query.connection, 0);
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(own);
}
