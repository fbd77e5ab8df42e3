/*
 * ranges.c: ranges of a primary key with their sizes (see ranges.h).
 */
#include "postgres.h"

#include <math.h>

#include "read/statistics/queries.h"
#include "read/statistics/ranges.h"

/* Each round takes a range apart by one symbol or column, or removes gaps. */
#define MOST_ROUNDS 12
#define MOST_WAYS 64

/* The least ratio between a doubled estimate and one that is not. */
#define DOUBLING_STEP 1.7

#define UNKNOWN (-1)

typedef struct Found
{
	KlusterKeySpace *space;
	KlusterKeyPlace **rows; /* for each query; NULL: none */
} Found;

static bool
take_key(void *state, int query, char **values, unsigned long *lengths)
{
	Found *found = state;

	found->rows[query] = kluster_place_of_row(found->space, values, lengths);
	kluster_learn_symbols(found->space, found->rows[query]);
	return true;
}

static KlusterKeyPlace **
find_rows(KlusterKeySpace *space, List *endings)
{
	Found found = {space, palloc0(sizeof(KlusterKeyPlace *) * (list_length(endings) + 1))};

	(void) kluster_run_queries(
		&(KlusterQueries){space->shard, space->names, space->source, endings, take_key, &found});
	return found.rows;
}

static char *
first_row(const char *condition, const char *order)
{
	return psprintf("WHERE %s ORDER BY %s LIMIT 1", condition, order);
}

static KlusterKeyRange *
new_range(KlusterKeyPlace *first, KlusterKeyPlace *last, double rows)
{
	KlusterKeyRange *range = palloc(sizeof(KlusterKeyRange));

	*range = (KlusterKeyRange){first, last, kluster_compare_places(first, last) == 0 ? 1 : rows};
	return range;
}

static void
estimate_new_ranges(const KlusterKeySpace *space, List *ranges)
{
	KlusterQueries queries = {space->shard, "1", space->source};
	const double *rows;
	ListCell *cell;

	foreach(cell, ranges)
	{
		const KlusterKeyRange *range = lfirst(cell);

		if (range->rows == UNKNOWN)
			queries.endings =
				lappend(queries.endings,
						psprintf("WHERE %s", kluster_rows_between(space, range->first, range->last)));
	}
	rows = kluster_estimate_queries(&queries);
	foreach(cell, ranges)
	{
		KlusterKeyRange *range = lfirst(cell);

		if (range->rows != UNKNOWN)
			continue;
		range->rows = Max(*rows, 2);
		rows++;
	}
}

/* `rows`: the row before each of the places, and the one after it. They may be outside of the range, because others write. */
static List *
append_parts(List *parts, KlusterKeyRange *range, KlusterKeyPlace **rows, int places)
{
	KlusterKeyPlace *first = range->first;

	for (KlusterKeyPlace **pair = rows; pair < rows + 2 * places; pair += 2)
		if (pair[0] != NULL && pair[1] != NULL && kluster_compare_places(first, pair[0]) <= 0 &&
			kluster_compare_places(pair[0], pair[1]) < 0 && kluster_compare_places(pair[1], range->last) <= 0)
		{
			parts = lappend(parts, new_range(first, pair[0], UNKNOWN));
			first = pair[1];
		}
	return lappend(parts, first == range->first ? range : new_range(first, range->last, UNKNOWN));
}

/* Divides the ranges with more than twice the rows of `goal`. */
static List *
divide(KlusterKeySpace *space, List *ranges, double goal)
{
	List *counts = NIL;
	List *endings = NIL;
	List *parts = NIL;
	KlusterKeyPlace **rows;
	ListCell *cell;
	ListCell *each;

	foreach(cell, ranges)
	{
		const KlusterKeyRange *range = lfirst(cell);
		int ways = range->rows > 2 * goal ? (int) Min(ceil(range->rows / goal), MOST_WAYS) : 1;
		List *places = kluster_dividing_places(space, range->first, range->last, ways);

		counts = lappend_int(counts, list_length(places));
		foreach(each, places)
		{
			endings = lappend(endings,
							  first_row(kluster_rows_before(space, lfirst(each)), space->names_descending));
			endings = lappend(endings, first_row(kluster_rows_from(space, lfirst(each)), space->names));
		}
	}
	rows = find_rows(space, endings);
	forboth(cell, ranges, each, counts)
	{
		parts = append_parts(parts, lfirst(cell), rows, lfirst_int(each));
		rows += 2 * lfirst_int(each);
	}
	estimate_new_ranges(space, parts);
	return parts;
}

double
kluster_rows_of_ranges(const List *ranges)
{
	double sum = 0;
	const ListCell *cell;

	foreach(cell, ranges)
		sum += ((const KlusterKeyRange *) lfirst(cell))->rows;
	return sum;
}

static int
larger_first(const ListCell *one, const ListCell *other)
{
	double difference = ((KlusterKeyRange *) lfirst(other))->rows - ((KlusterKeyRange *) lfirst(one))->rows;

	return (difference > 0) - (difference < 0);
}

/*
 * InnoDB counts a range of up to ten pages, and doubles its estimate for a longer one (btr_estimate_n_rows_in_range() in
 * btr0cur.cc). So the sizes have a step somewhere, unless all are of one kind. It is the one that explains the size of the table best.
 */
static void
undo_doubling(List *ranges, double table_rows)
{
	List *sorted = list_copy(ranges);
	double sum = kluster_rows_of_ranges(ranges);
	double least_error = fabs(log(sum / table_rows));
	int doubled = 0;

	list_sort(sorted, larger_first);
	for (int count = 1; count <= list_length(sorted); count++)
	{
		double rows = ((KlusterKeyRange *) list_nth(sorted, count - 1))->rows;
		double next = count < list_length(sorted) ? ((KlusterKeyRange *) list_nth(sorted, count))->rows : 0;

		sum -= rows / 2;
		if (rows >= DOUBLING_STEP * next && fabs(log(sum / table_rows)) < least_error)
		{
			least_error = fabs(log(sum / table_rows));
			doubled = count;
		}
	}
	for (int i = 0; i < doubled; i++)
		((KlusterKeyRange *) list_nth(sorted, i))->rows /= 2;
}

List *
kluster_key_ranges(KlusterKeySpace *space, int count, double table_rows)
{
	KlusterKeyPlace **ends = find_rows(space, list_make2(first_row("TRUE", space->names),
														 first_row("TRUE", space->names_descending)));
	List *ranges;

	if (ends[0] == NULL || ends[1] == NULL)
		return NIL;
	ranges = list_make1(new_range(ends[0], ends[1], table_rows));
	for (int round = 0, before = 0; round < MOST_ROUNDS && list_length(ranges) > before; round++)
	{
		before = list_length(ranges);
		ranges = divide(space, ranges, Max(kluster_rows_of_ranges(ranges) / count, 1));
	}
	undo_doubling(ranges, table_rows);
	return ranges;
}
