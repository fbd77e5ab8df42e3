/*
 * slice.c: adds, trims and stores the counts of many statements.
 */
#include "postgres.h"

#include "libpq/pqformat.h"
#include "utils/memutils.h"

#include "activity/statements/slice.h"

HTAB *
kluster_make_slice(void)
{
	HASHCTL control = {.keysize = sizeof(uint64),
					   .entrysize = sizeof(KlusterSliceRow),
					   .hcxt = CurrentMemoryContext};

	return hash_create("kluster slice", 16, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
}

KlusterSliceRow *
kluster_add_to_slice(HTAB *slice, uint64 id, const KlusterCounts *counts)
{
	bool found;
	KlusterSliceRow *row = hash_search(slice, &id, HASH_ENTER, &found);

	if (found)
		kluster_add_counts(&row->counts, counts);
	else
		*row = (KlusterSliceRow){id, *counts, NULL};
	return row;
}

static int
compare_weights(const ListCell *a, const ListCell *b)
{
	uint64 first = kluster_weight(&((KlusterSliceRow *) lfirst(a))->counts.sums);
	uint64 second = kluster_weight(&((KlusterSliceRow *) lfirst(b))->counts.sums);

	return (first < second) - (first > second);
}

List *
kluster_slice_rows(HTAB *slice)
{
	List *rows = NIL;
	HASH_SEQ_STATUS scan;
	KlusterSliceRow *row;

	hash_seq_init(&scan, slice);
	while ((row = hash_seq_search(&scan)) != NULL)
		rows = lappend(rows, row);
	list_sort(rows, compare_weights);
	return rows;
}

void
kluster_trim_slice(HTAB *slice, int most)
{
	List *rows;

	if (hash_get_num_entries(slice) <= most)
		return;
	rows = kluster_slice_rows(slice);
	for (int i = most; i < list_length(rows); i++)
	{
		KlusterSliceRow *row = list_nth(rows, i);

		if (row->id == KLUSTER_OTHER_STATEMENTS)
			continue;
		(void) kluster_add_to_slice(slice, KLUSTER_OTHER_STATEMENTS, &row->counts);
		(void) hash_search(slice, &row->id, HASH_REMOVE, NULL);
	}
	list_free(rows);
}

StringInfo
kluster_write_slice(HTAB *slice, TimestampTz *first_at, TimestampTz *last_at)
{
	List *rows = kluster_slice_rows(slice);
	StringInfo out = makeStringInfo();
	ListCell *cell;

	*first_at = DT_NOEND;
	*last_at = DT_NOBEGIN;
	foreach(cell, rows)
	{
		const KlusterSums *sums = &((KlusterSliceRow *) lfirst(cell))->counts.sums;

		*first_at = Min(*first_at, sums->first_at);
		*last_at = Max(*last_at, sums->last_at);
	}
	foreach(cell, rows)
	{
		const KlusterSliceRow *row = lfirst(cell);

		pq_sendint64(out, row->id);
		kluster_write_counts(out, &row->counts, *last_at);
	}
	return out;
}

bool
kluster_read_slice_row(StringInfo in, TimestampTz last_at, KlusterSliceRow *row)
{
	if (in->cursor == in->len)
		return false;
	row->id = (uint64) pq_getmsgint64(in);
	kluster_read_counts(in, &row->counts, last_at);
	return true;
}
