/*
 * counts.h: what the calls of a statement add up to. Counts of different nodes and times can be added, also their percentiles.
 */
#ifndef KLUSTER_COUNTS_H
#define KLUSTER_COUNTS_H

#include "postgres.h"

#include "datatype/timestamp.h"
#include "lib/stringinfo.h"

/* Eight for each doubling of the duration, from 1 µs to 19 hours. They are stored, so their bounds never change. */
#define KLUSTER_BUCKETS 272

/* All durations are in µs. */
typedef struct KlusterSums
{
	uint64 calls; /* with those that have failed */
	uint64 errors;
	uint64 time;
	uint64 rows;
	uint64 rows_read;
	uint64 round_trips;
	uint64 estimates; /* calls whose rows_read was not measured */
	uint64 shortest;
	uint64 longest;
	TimestampTz first_at; /* the ends of the first and the last call */
	TimestampTz last_at;
} KlusterSums;

typedef struct KlusterCounts
{
	KlusterSums sums;
	uint64 buckets[KLUSTER_BUCKETS];
} KlusterCounts;

/* `call`: the sums of a single call. */
extern void kluster_count_one(KlusterCounts *counts, const KlusterSums *call);

extern void kluster_add_counts(KlusterCounts *counts, const KlusterCounts *more);

/* The duration that this share of the calls has not exceeded; exact to about 6 %. */
extern double kluster_percentile(const KlusterCounts *counts, double share);

/* How much a statement deserves a row of its own. */
extern uint64 kluster_weight(const KlusterSums *sums);

/* Times are stored as their distance from `base`, which must not be earlier. */
extern void kluster_write_counts(StringInfo out, const KlusterCounts *counts, TimestampTz base);
extern void kluster_read_counts(StringInfo in, KlusterCounts *counts, TimestampTz base);

#endif
