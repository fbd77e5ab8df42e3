/*
 * slice.h: the counts of many statements for some time.
 */
#ifndef KLUSTER_SLICE_H
#define KLUSTER_SLICE_H

#include "postgres.h"

#include "nodes/bitmapset.h"
#include "nodes/pg_list.h"
#include "utils/hsearch.h"

#include "activity/statements/counts.h"

/* The id for all statements that have no row of their own. It keeps the totals true. */
#define KLUSTER_OTHER_STATEMENTS ((uint64) 0)

typedef struct KlusterSliceRow
{
	uint64 id;
	KlusterCounts counts;
	Bitmapset *nodes; /* for the reader of several slices; not stored */
} KlusterSliceRow;

/* A table of KlusterSliceRow in the current memory context. */
extern HTAB *kluster_make_slice(void);

extern KlusterSliceRow *kluster_add_to_slice(HTAB *slice, uint64 id, const KlusterCounts *counts);

/* Keeps the rows with the greatest weight, and adds the rest to the other statements. */
extern void kluster_trim_slice(HTAB *slice, int most);

/* Its rows, those with the greatest weight first. */
extern List *kluster_slice_rows(HTAB *slice);

/* The stored format. Sets the times of the first and the last call; the second one is needed for reading. */
extern StringInfo kluster_write_slice(HTAB *slice, TimestampTz *first_at, TimestampTz *last_at);

/* Reads the next row of a stored slice; false at its end. */
extern bool kluster_read_slice_row(StringInfo in, TimestampTz last_at, KlusterSliceRow *row);

#endif
