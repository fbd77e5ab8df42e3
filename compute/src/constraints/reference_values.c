/*
 * reference_values.c: many values that referenced rows have lost.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "utils/array.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "constraints/reference_values.h"

/* Among the types of one kind, PostgreSQL finds the operator of the key by itself. */
static Oid
kind_of(Oid type)
{
	if (type == INT2OID || type == INT4OID)
		return INT8OID;
	return type == VARCHAROID ? TEXTOID : type;
}

KlusterLostValues *
kluster_begin_lost_values(const KlusterReference *reference)
{
	const KlusterForeignKeyEntry *key = reference->key;
	KlusterLostValues lost = {reference, *reference};

	for (int i = 0; reference->at_referenced && i < key->count; i++)
	{
		Oid type = getBaseType(reference->types[i]);

		if (OidIsValid(get_array_type(type)) &&
			kind_of(type) == kind_of(get_atttype(key->relid, key->columns[i])))
			lost.listable = bms_add_member(lost.listable, i);
	}
	if (lost.listable == NULL || !kluster_is_compared_by_shard(key))
		return NULL;
	kluster_forget_reference_plans(&lost.together);
	lost.context = AllocSetContextCreate(CurrentMemoryContext, "kluster values", ALLOCSET_DEFAULT_SIZES);
	return memcpy(palloc(sizeof(lost)), &lost, sizeof(lost));
}

void
kluster_add_lost_value(KlusterLostValues *lost, const KlusterKeyChange *change, bool with_replacement)
{
	const KlusterReference *reference = lost->reference;
	MemoryContext caller = MemoryContextSwitchTo(lost->context);
	int count = reference->key->count;
	Datum *values = palloc(sizeof(Datum) * 2 * count);

	lost->width = with_replacement ? 2 * count : count;
	for (int i = 0; i < lost->width; i++)
		values[i] = datumCopy((i < count ? &change->key : &change->replacement)->values[i % count],
							  reference->by_value[i % count], reference->lengths[i % count]);
	lost->rows = lappend(lost->rows, values);
	MemoryContextSwitchTo(caller);
}

static bool
differ_only_in(const KlusterLostValues *lost, int position, const Datum *one, const Datum *other)
{
	const KlusterReference *reference = lost->reference;
	int count = reference->key->count;

	for (int i = 0; i < lost->width; i++)
		if (i % count != position &&
			!datum_image_eq(one[i], other[i], reference->by_value[i % count], reference->lengths[i % count]))
			return false;
	return true;
}

/* The column with which most values go together with the first one. */
static void
choose_array(KlusterLostValues *lost)
{
	int most = 0;
	int chosen = 0;
	ListCell *cell;

	for (int position = -1; (position = bms_next_member(lost->listable, position)) >= 0;)
	{
		int count = 0;

		foreach(cell, lost->rows)
			count += differ_only_in(lost, position, linitial(lost->rows), lfirst(cell));
		if (count >= most)
			chosen = position;
		most = Max(most, count);
	}
	lost->together.array_at = chosen;
	lost->together.types[chosen] = lost->together.types[lost->reference->key->count + chosen] =
		get_array_type(getBaseType(lost->reference->types[chosen]));
}

/* `first`: 0 for the values, or the number of columns for their replacements. */
static KlusterKeyRow
with_array(const KlusterLostValues *lost, const List *rows, int first)
{
	int position = lost->together.array_at;
	Oid type = getBaseType(lost->reference->types[position]);
	ArrayBuildState *array = initArrayResult(type, lost->context, false);
	KlusterKeyRow row = {{0}};
	const ListCell *cell;

	memcpy(row.values, (Datum *) linitial(rows) + first, sizeof(Datum) * lost->reference->key->count);
	foreach(cell, rows)
		(void) accumArrayResult(array, ((Datum *) lfirst(cell))[first + position], false, type,
								lost->context);
	row.values[position] = makeArrayResult(array, lost->context);
	return row;
}

KlusterKeyChange
kluster_take_lost_values(KlusterLostValues *lost)
{
	MemoryContext caller = MemoryContextSwitchTo(lost->context);
	KlusterKeyChange change = {.deletes = lost->width == lost->reference->key->count};
	const Datum *first = linitial(lost->rows);
	List *taken = NIL;
	ListCell *cell;

	if (lost->together.array_at < 0)
		choose_array(lost);
	foreach(cell, lost->rows)
		if (differ_only_in(lost, lost->together.array_at, first, lfirst(cell)))
		{
			taken = lappend(taken, lfirst(cell));
			lost->rows = foreach_delete_current(lost->rows, cell);
		}
	change.key = with_array(lost, taken, 0);
	if (!change.deletes)
		change.replacement = with_array(lost, taken, lost->reference->key->count);
	MemoryContextSwitchTo(caller);
	return change;
}

void
kluster_forget_lost_values(KlusterLostValues *lost)
{
	MemoryContextReset(lost->context);
	lost->rows = NIL;
}
