/*
 * pairing.c: the units of a join.
 *
 * The join has a unit for each unit of one side, which leads. The other side must have all partners of its rows in a single unit, on
 * the same shard. Several units may share this one. So only in an inner join can either side lead: a row without a partner would
 * otherwise be returned by each of them.
 */
#include "postgres.h"

#include "miscadmin.h"

#include "read/partitions/bounds.h"
#include "read/partitions/spread.h"

/* Two partitioned tables, or partitions that are partitioned again. */
typedef struct Comparison
{
	const RelOptInfo *one;
	const RelOptInfo *other;
	const int *matches; /* bounds.h; NULL: rows can have partners with other keys */
} Comparison;

typedef struct Pairing
{
	PlannerInfo *root;
	JoinType type;
	List *conditions; /* that hold for partners */
	const KlusterRel *led;
	List *units;	/* of the side that is led */
	int *numbers;	/* of these units, from 1, by the relids of the dividers' partitions */
	List *compared; /* Comparisons */
} Pairing;

/* A relation without partitions has one unit. */
static List *
units_in(const KlusterRel *info)
{
	KlusterUnit *unit;

	if (info->spread != NULL)
		return info->spread->units;
	unit = palloc(sizeof(KlusterUnit));
	*unit = (KlusterUnit){info->shard, NIL};
	return list_make1(unit);
}

static List *
dividers_of(const KlusterRel *info)
{
	return info->spread == NULL ? NIL : info->spread->dividers;
}

static const int *
matches_between(Pairing *pairing, RelOptInfo *one, RelOptInfo *other)
{
	Comparison *comparison;
	ListCell *cell;

	foreach(cell, pairing->compared)
	{
		comparison = lfirst(cell);
		if (comparison->one == one && comparison->other == other)
			return comparison->matches;
	}
	comparison = palloc(sizeof(Comparison));
	*comparison = (Comparison){one, other, NULL};
	if (kluster_equates_keys(pairing->root, one, other, pairing->conditions))
		comparison->matches = kluster_match_bounds(one, other);
	pairing->compared = lcons(comparison, pairing->compared);
	return comparison->matches;
}

/* The position of the partition of `table` with the partners of the unit's rows, or one of the values of bounds.h. */
static int
position_for(Pairing *pairing, const KlusterUnit *unit, RelOptInfo *table)
{
	int only;
	ListCell *cell;

	foreach(cell, unit->partitions)
		for (const KlusterPartition *at = lfirst(cell); at->parent != NULL; at = at->parent)
		{
			const int *matches = matches_between(pairing, at->parent->rel, table);

			if (matches != NULL && matches[at->position] != KLUSTER_ANY_PARTITION)
				return matches[at->position];
		}
	return bms_get_singleton_member(table->live_parts, &only) ? only : KLUSTER_ANY_PARTITION;
}

/* The same for all levels of the table. Returns the position of a unit. */
static int
partner_by(Pairing *pairing, const KlusterUnit *unit, RelOptInfo *table)
{
	while (IS_PARTITIONED_REL(table))
	{
		int position = position_for(pairing, unit, table);

		if (position < 0)
			return position;
		if (!bms_is_member(position, table->live_parts))
			return KLUSTER_NO_PARTITION;
		table = table->part_rels[position];
	}
	return pairing->numbers[table->relid] > 0 ? pairing->numbers[table->relid] - 1 : KLUSTER_NO_PARTITION;
}

static int
partner_of(Pairing *pairing, const KlusterUnit *unit)
{
	ListCell *cell;

	foreach(cell, dividers_of(pairing->led))
	{
		int partner = partner_by(pairing, unit, lfirst(cell));

		if (partner != KLUSTER_ANY_PARTITION)
			return partner;
	}
	return list_length(pairing->units) == 1 ? 0 : KLUSTER_ANY_PARTITION;
}

static bool
are_together(const KlusterUnit *one, const KlusterUnit *other)
{
	return one->shard == other->shard || one->shard == KLUSTER_ALL_SHARDS ||
		   other->shard == KLUSTER_ALL_SHARDS;
}

/* Rows that can have no partner find none in any unit. */
static int
any_beside(const Pairing *pairing, const KlusterUnit *unit)
{
	ListCell *cell;

	foreach(cell, pairing->units)
		if (are_together(unit, lfirst(cell)))
			return foreach_current_index(cell);
	return KLUSTER_ANY_PARTITION;
}

static void
number_units(Pairing *pairing)
{
	ListCell *table;
	ListCell *cell;

	pairing->numbers = palloc0(sizeof(int) * pairing->root->simple_rel_array_size);
	foreach(table, dividers_of(pairing->led))
		foreach(cell, pairing->units)
			pairing->numbers[kluster_stored_rel(lfirst(table), lfirst(cell))->relid] =
				foreach_current_index(cell) + 1;
}

static KlusterUnit *
unit_of_both(const KlusterUnit *one, const KlusterUnit *other)
{
	KlusterUnit *unit = palloc(sizeof(KlusterUnit));

	unit->shard = one->shard == KLUSTER_ALL_SHARDS ? other->shard : one->shard;
	unit->partitions = list_concat_copy(one->partitions, other->partitions);
	return unit;
}

static KlusterSpread *
pair(Pairing pairing, const KlusterRel *leading, const KlusterRel *led)
{
	KlusterSpread *spread = palloc0(sizeof(KlusterSpread));
	Bitmapset *taken = NULL;
	ListCell *cell;

	pairing.led = led;
	pairing.units = units_in(led);
	number_units(&pairing);
	foreach(cell, units_in(leading))
	{
		int partner = partner_of(&pairing, lfirst(cell));

		CHECK_FOR_INTERRUPTS();
		if (partner == KLUSTER_NO_PARTITION && (pairing.type == JOIN_INNER || pairing.type == JOIN_SEMI))
			continue;
		if (partner == KLUSTER_NO_PARTITION)
			partner = any_beside(&pairing, lfirst(cell));
		if (partner < 0 || !are_together(lfirst(cell), list_nth(pairing.units, partner)))
			return NULL;
		spread->units = lappend(spread->units, unit_of_both(lfirst(cell), list_nth(pairing.units, partner)));
		taken = bms_add_member(taken, partner);
	}
	spread->dividers = dividers_of(leading);
	if (pairing.type == JOIN_INNER && bms_num_members(taken) == list_length(spread->units))
		spread->dividers = list_concat_copy(spread->dividers, dividers_of(led));
	return spread->units == NIL ? NULL : spread;
}

KlusterSpread *
kluster_spread_join(PlannerInfo *root, const KlusterRel *join)
{
	const KlusterRel *outer = kluster_rel(join->outer);
	const KlusterRel *inner = kluster_rel(join->inner);
	Pairing pairing = {
		.root = root,
		.type = join->type,
		.conditions = join->type == JOIN_INNER ? join->remote : list_concat_copy(outer->remote, join->on),
	};
	KlusterSpread *spread = pair(pairing, outer, inner);

	return spread != NULL || join->type != JOIN_INNER ? spread : pair(pairing, inner, outer);
}
