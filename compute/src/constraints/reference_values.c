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
	Oid type = getBaseType(reference->types[0]);
	KlusterLostValues *lost;

	if (!reference->at_referenced || key->count > 1 || !OidIsValid(get_array_type(type)) ||
		kind_of(type) != kind_of(get_atttype(key->relid, key->columns[0])) ||
		!kluster_is_compared_by_shard(key))
		return NULL;
	lost = palloc0(sizeof(KlusterLostValues));
	lost->together = *reference;
	kluster_forget_reference_plans(&lost->together);
	lost->together.takes_array = true;
	lost->together.types[0] = get_array_type(type);
	lost->type = type;
	get_typlenbyvalalign(type, &lost->length, &lost->by_value, &lost->alignment);
	lost->context = AllocSetContextCreate(CurrentMemoryContext, "kluster values", ALLOCSET_DEFAULT_SIZES);
	return lost;
}

void
kluster_add_lost_value(KlusterLostValues *lost, const KlusterKeyRow *row)
{
	MemoryContext caller = MemoryContextSwitchTo(lost->context);

	lost->values[lost->count++] = datumCopy(row->values[0], lost->by_value, lost->length);
	MemoryContextSwitchTo(caller);
}

KlusterKeyChange
kluster_all_lost_values(const KlusterLostValues *lost)
{
	MemoryContext caller = MemoryContextSwitchTo(lost->context);
	KlusterKeyChange change = {.deletes = true};

	change.key.values[0] = PointerGetDatum(construct_array((Datum *) lost->values, lost->count, lost->type,
														   lost->length, lost->by_value, lost->alignment));
	MemoryContextSwitchTo(caller);
	return change;
}

void
kluster_forget_lost_values(KlusterLostValues *lost)
{
	MemoryContextReset(lost->context);
	lost->count = 0;
}
