/*
 * bounds.c: compares the bounds of two partitioned tables.
 */
#include "postgres.h"

#include "partitioning/partbounds.h"

#include "read/partitions/bounds.h"

/* `position`: -1 if no bound has the keys. */
static int
or_default(const PartitionBoundInfoData *bounds, int position)
{
	return position >= 0				? position
		   : bounds->default_index >= 0 ? bounds->default_index
										: KLUSTER_NO_PARTITION;
}

/* The bound with the number of a partition is its modulus and its remainder. `indexes` has the partition for each remainder. */
static void
match_hashes(const PartitionBoundInfoData *one, const PartitionBoundInfoData *other, int *matches)
{
	for (int i = 0; i < one->ndatums; i++)
	{
		int modulus = DatumGetInt32(one->datums[i][0]);
		int position = other->indexes[DatumGetInt32(one->datums[i][1]) % other->nindexes];

		if (modulus % (position < 0 ? other->nindexes : DatumGetInt32(other->datums[position][0])) == 0)
			matches[i] = or_default(other, position);
	}
}

static void
match_lists(const RelOptInfo *one, const RelOptInfo *other, int *matches)
{
	const PartitionSchemeData *scheme = other->part_scheme;
	const PartitionBoundInfoData *bounds = one->boundinfo;

	for (int i = 0; i < one->nparts; i++)
		if (i != bounds->default_index)
			matches[i] = KLUSTER_NO_PARTITION;
	for (int i = 0; i < bounds->ndatums; i++)
	{
		int *match = &matches[bounds->indexes[i]];
		bool is_listed = false;
		int found = partition_list_bsearch(scheme->partsupfunc, scheme->partcollation, other->boundinfo,
										   bounds->datums[i][0], &is_listed);
		int position =
			or_default(other->boundinfo, found >= 0 && is_listed ? other->boundinfo->indexes[found] : -1);

		if (position != KLUSTER_NO_PARTITION)
			*match = *match == KLUSTER_NO_PARTITION || *match == position ? position : KLUSTER_ANY_PARTITION;
	}
}

static bool
has_only_values(const RelOptInfo *table, int bound)
{
	for (int i = 0; i < table->part_scheme->partnatts; i++)
		if (table->boundinfo->kind[bound][i] != PARTITION_RANGE_DATUM_VALUE)
			return false;
	return true;
}

/* `indexes` has for each bound the partition that ends there. */
static void
match_ranges(const RelOptInfo *one, const RelOptInfo *other, int *matches)
{
	const PartitionSchemeData *scheme = other->part_scheme;
	const PartitionBoundInfoData *bounds = one->boundinfo;
	PartitionBoundInfo others = other->boundinfo;

	for (int upper = 1; upper < bounds->ndatums; upper++)
	{
		bool is_equal = false;
		int next;

		if (bounds->indexes[upper] < 0 || !has_only_values(one, upper - 1) || !has_only_values(one, upper))
			continue;
		next = 1 + partition_range_datum_bsearch(scheme->partsupfunc, scheme->partcollation, others,
												 scheme->partnatts, bounds->datums[upper - 1], &is_equal);
		if (next == others->ndatums ||
			partition_rbound_datum_cmp(scheme->partsupfunc, scheme->partcollation, others->datums[next],
									   others->kind[next], bounds->datums[upper], scheme->partnatts) >= 0)
			matches[bounds->indexes[upper]] = or_default(others, others->indexes[next]);
	}
}

int *
kluster_match_bounds(const RelOptInfo *one, const RelOptInfo *other)
{
	const PartitionSchemeData *scheme = one->part_scheme;
	int *matches = palloc(sizeof(int) * one->nparts);
	bool are_equal = partition_bounds_equal(scheme->partnatts, scheme->parttyplen, scheme->parttypbyval,
											one->boundinfo, other->boundinfo);

	for (int i = 0; i < one->nparts; i++)
		matches[i] = are_equal ? i : KLUSTER_ANY_PARTITION;
	if (are_equal)
		return matches;
	if (scheme->strategy == PARTITION_STRATEGY_HASH)
		match_hashes(one->boundinfo, other->boundinfo, matches);
	else if (scheme->strategy == PARTITION_STRATEGY_LIST)
		match_lists(one, other, matches);
	else
		match_ranges(one, other, matches);
	return matches;
}
