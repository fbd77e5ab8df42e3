/*
 * counts.c: sums and histograms of durations, and their stored format.
 */
#include "postgres.h"

#include <math.h>

#include "libpq/pqformat.h"
#include "port/pg_bitutils.h"

#include "activity/statements/counts.h"

#define STEP_BITS 3
#define STEPS (1 << STEP_BITS)

/* In µs; an error counts like a call of this duration. */
#define WEIGHT_OF_ERROR 10000

static int
bucket_of(uint64 duration)
{
	int shift;

	if (duration < STEPS)
		return (int) duration;
	shift = pg_leftmost_one_pos64(duration) - STEP_BITS;
	return Min(shift * STEPS + (int) (duration >> shift), KLUSTER_BUCKETS - 1);
}

static double
start_of(int bucket)
{
	return bucket < STEPS ? bucket : ldexp(STEPS + bucket % STEPS, bucket / STEPS - 1);
}

static void
add_sums(KlusterSums *sums, const KlusterSums *more)
{
	if (sums->calls == 0)
	{
		*sums = *more;
		return;
	}
	sums->calls += more->calls;
	sums->errors += more->errors;
	sums->time += more->time;
	sums->rows += more->rows;
	sums->rows_read += more->rows_read;
	sums->round_trips += more->round_trips;
	sums->estimates += more->estimates;
	sums->shortest = Min(sums->shortest, more->shortest);
	sums->longest = Max(sums->longest, more->longest);
	sums->first_at = Min(sums->first_at, more->first_at);
	sums->last_at = Max(sums->last_at, more->last_at);
}

void
kluster_count_one(KlusterCounts *counts, const KlusterSums *call)
{
	add_sums(&counts->sums, call);
	counts->buckets[bucket_of(call->time)]++;
}

void
kluster_add_counts(KlusterCounts *counts, const KlusterCounts *more)
{
	if (more->sums.calls == 0)
		return;
	add_sums(&counts->sums, &more->sums);
	for (int i = 0; i < KLUSTER_BUCKETS; i++)
		counts->buckets[i] += more->buckets[i];
}

double
kluster_percentile(const KlusterCounts *counts, double share)
{
	const KlusterSums *sums = &counts->sums;
	uint64 rank = (uint64) ceil(share * sums->calls);
	uint64 seen = 0;

	if (rank <= 1)
		return sums->shortest;
	for (int i = 0; i < KLUSTER_BUCKETS && rank < sums->calls; i++)
		if ((seen += counts->buckets[i]) >= rank)
			return (Max(start_of(i), sums->shortest) + Min(start_of(i + 1), sums->longest)) / 2;
	return sums->longest;
}

uint64
kluster_weight(const KlusterSums *sums)
{
	return sums->time + sums->errors * WEIGHT_OF_ERROR;
}

/* Seven bits in each byte, the lowest first. */
static void
write_number(StringInfo out, uint64 number)
{
	for (; number >= 0x80; number >>= 7)
		appendStringInfoCharMacro(out, (char) (number | 0x80));
	appendStringInfoCharMacro(out, (char) number);
}

static uint64
read_number(StringInfo in)
{
	uint64 number = 0;

	for (int shift = 0; shift < 64; shift += 7)
	{
		int byte = pq_getmsgbyte(in);

		number |= (uint64) (byte & 0x7F) << shift;
		if (byte < 0x80)
			break;
	}
	return number;
}

void
kluster_write_counts(StringInfo out, const KlusterCounts *counts, TimestampTz base)
{
	const KlusterSums *sums = &counts->sums;
	const uint64 numbers[] = {sums->calls,	   sums->errors,		  sums->time,		   sums->rows,
							  sums->rows_read, sums->round_trips,	  sums->estimates,	   sums->shortest,
							  sums->longest,   base - sums->first_at, base - sums->last_at};
	int previous = -1;

	for (int i = 0; i < lengthof(numbers); i++)
		write_number(out, numbers[i]);
	for (int i = 0; i < KLUSTER_BUCKETS; i++)
		if (counts->buckets[i] != 0)
		{
			write_number(out, i - previous);
			write_number(out, counts->buckets[i]);
			previous = i;
		}
	write_number(out, 0);
}

void
kluster_read_counts(StringInfo in, KlusterCounts *counts, TimestampTz base)
{
	KlusterSums *sums = &counts->sums;
	uint64 *const numbers[] = {&sums->calls,	 &sums->errors,	   &sums->time,
							   &sums->rows,		 &sums->rows_read, &sums->round_trips,
							   &sums->estimates, &sums->shortest,  &sums->longest};
	uint64 behind = 0;
	uint64 step;

	for (int i = 0; i < lengthof(numbers); i++)
		*numbers[i] = read_number(in);
	sums->first_at = base - read_number(in);
	sums->last_at = base - read_number(in);
	memset(counts->buckets, 0, sizeof(counts->buckets));
	while ((step = read_number(in)) != 0)
	{
		if (step > KLUSTER_BUCKETS - behind)
			elog(ERROR, "stored statistics of statements are damaged");
		behind += step;
		counts->buckets[behind - 1] = read_number(in);
	}
}
