/*
 * sequence_positions.c: reads and sets the positions of many sequences in one round trip, while a database refuses writes.
 *
 * setval() must take the unused values from other compute nodes. Behind a closed gate they use
 * none (write_gate/write_gate.h).
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "fmgr.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "base/compat.h"
#include "definitions/sequences/sequence_store.h"
#include "definitions/write_gate/write_gate.h"
#include "topology/closure.h"

PG_FUNCTION_INFO_V1(kluster_sequence_positions);
PG_FUNCTION_INFO_V1(kluster_continue_sequences);

static void
require_superuser(void)
{
	if (!superuser())
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
						errmsg("only a superuser may read and set the positions of many sequences")));
}

/* The elements of an argument. `count`: that of the earlier arguments; -1: there is none. */
static Datum *
elements(FunctionCallInfo fcinfo, int argument, int *count)
{
	ArrayType *array = PG_GETARG_ARRAYTYPE_P(argument);
	Datum *values;
	int found;
	int16 length;
	bool by_value;
	char align;

	get_typlenbyvalalign(ARR_ELEMTYPE(array), &length, &by_value, &align);
	deconstruct_array(array, ARR_ELEMTYPE(array), length, by_value, align, &values, NULL, &found);
	if (*count >= 0 && found != *count)
		ereport(ERROR, (errcode(ERRCODE_ARRAY_SUBSCRIPT_ERROR), errmsg("the arrays differ in length")));
	*count = found;
	return values;
}

/* The position is left for the caller. */
static KlusterPosition *
position_of(Oid relid)
{
	KlusterPosition *position = palloc0(sizeof(KlusterPosition));

	if (get_rel_relkind(relid) != RELKIND_SEQUENCE)
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE), errmsg("relation %u is not a sequence", relid)));
	position->relid = relid;
	position->key = kluster_sequence_key(relid);
	return position;
}

Datum
kluster_sequence_positions(PG_FUNCTION_ARGS)
{
	ReturnSetInfo *out = (ReturnSetInfo *) fcinfo->resultinfo;
	int count = -1;
	Datum *relids = elements(fcinfo, 0, &count);
	List *all = NIL;
	List *shared = NIL;
	ListCell *cell;

	require_superuser();
	InitMaterializedSRF(fcinfo, 0);
	for (int i = 0; i < count; i++)
	{
		KlusterPosition *position = position_of(DatumGetObjectId(relids[i]));

		kluster_local_position(position->relid, &position->value, &position->given);
		all = lappend(all, position);
		if (position->key != NULL)
			shared = lappend(shared, position);
	}
	kluster_read_positions(shared);
	foreach(cell, all)
	{
		const KlusterPosition *position = lfirst(cell);
		Datum row[] = {ObjectIdGetDatum(position->relid), Int64GetDatum(position->value),
					   BoolGetDatum(position->given)};
		bool nulls[lengthof(row)] = {0};

		tuplestore_putvalues(out->setResult, out->setDesc, row, nulls);
	}
	return (Datum) 0;
}

Datum
kluster_continue_sequences(PG_FUNCTION_ARGS)
{
	int count = -1;
	Datum *relids = elements(fcinfo, 0, &count);
	Datum *values = elements(fcinfo, 1, &count);
	Datum *called = elements(fcinfo, 2, &count);
	List *shared = NIL;

	require_superuser();
	kluster_require_open("continue_sequences()");
	if (!kluster_has_no_writers())
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("continue_sequences() needs a database that refuses writes"),
						errhint("Use setval().")));
	for (int i = 0; i < count; i++)
	{
		KlusterPosition *position = position_of(DatumGetObjectId(relids[i]));

		/* It also checks the bounds. */
		(void) DirectFunctionCall3(setval3_oid, relids[i], values[i], called[i]);
		position->value = DatumGetInt64(values[i]);
		position->given = DatumGetBool(called[i]);
		if (position->key != NULL)
			shared = lappend(shared, position);
	}
	kluster_store_positions(shared);
	PG_RETURN_VOID();
}
