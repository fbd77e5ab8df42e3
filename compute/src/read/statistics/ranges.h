/*
 * ranges.h: divides a table into ranges of its primary key, and finds out how many rows each has.
 *
 * Keys have gaps and crowded parts, so random values would meet some rows much more often than others. Within a small range that
 * begins and ends at a row they are spread more evenly. InnoDB estimates the size of a range from a few pages of its B-tree.
 */
#ifndef KLUSTER_STATISTICS_RANGES_H
#define KLUSTER_STATISTICS_RANGES_H

#include "postgres.h"

#include "read/statistics/key_space.h"

typedef struct KlusterKeyRange
{
	KlusterKeyPlace *first;
	KlusterKeyPlace *last;
	double rows;
} KlusterKeyRange;

/* About `count` ranges in their order; NIL for an empty table. `table_rows`: InnoDB's estimate for all of it. */
extern List *kluster_key_ranges(KlusterKeySpace *space, int count, double table_rows);

extern double kluster_rows_of_ranges(const List *ranges);

#endif
