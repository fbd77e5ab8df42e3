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
kluster_add_lost_value(KlusterLostValues *lost, const KlusterKeyRow *row)
{
	const KlusterReference *reference = lost->reference;
	MemoryContext caller = MemoryContextSwitchTo(lost->context);
	Datum *values = palloc(sizeof(Datum) * reference->key->count);

	for (int i = 0; i < reference->key->count; i++)
		values[i] = datumCopy(row->values[i], reference->by_value[i], reference->lengths[i]);
	lost->rows = lappend(lost->rows, values);
	MemoryContextSwitchTo(caller);
}

static bool
differ_only_in(const KlusterReference *reference, int position, const Datum *one, const Datum *other)
{
	for (int i = 0; i < reference->key->count; i++)
		if (i != position && !datum_image_eq(one[i], other[i], reference->by_value[i], reference->lengths[i]))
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
			count += differ_only_in(lost->reference, position, linitial(lost->rows), lfirst(cell));
		if (count >= most)
			chosen = position;
		most = Max(most, count);
	}
	lost->together.array_at = chosen;
	lost->together.types[chosen] = get_array_type(getBaseType(lost->reference->types[chosen]));
}

KlusterKeyChange
kluster_take_lost_values(KlusterLostValues *lost)
{
	MemoryContext caller = MemoryContextSwitchTo(lost->context);
	KlusterKeyChange change = {.deletes = true};
	ArrayBuildState *array;
	int position;
	ListCell *cell;

	if (lost->together.array_at < 0)
		choose_array(lost);
	position = lost->together.array_at;
	array = initArrayResult(getBaseType(lost->reference->types[position]), lost->context, false);
	memcpy(change.key.values, linitial(lost->rows), sizeof(Datum) * lost->reference->key->count);
	foreach(cell, lost->rows)
		if (differ_only_in(lost->reference, position, change.key.values, lfirst(cell)))
		{
			(void) accumArrayResult(array, ((Datum *) lfirst(cell))[position], false, array->element_type,
									lost->context);
			lost->rows = foreach_delete_current(lost->rows, cell);
		}
	change.key.values[position] = makeArrayResult(array, lost->context);
	MemoryContextSwitchTo(caller);
	return change;
}

void
kluster_forget_lost_values(KlusterLostValues *lost)
{
	MemoryContextReset(lost->context);
	lost->rows = NIL;
}
