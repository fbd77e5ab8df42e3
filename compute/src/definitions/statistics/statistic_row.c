/*
 * statistic_row.c: a row of pg_statistic with names and texts (see statistic_row.h).
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_statistic.h"
#include "libpq/pqformat.h"
#include "utils/array.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/elevation.h"
#include "definitions/statistics/statistic_row.h"

void
kluster_put_bytes(StringInfo out, const char *bytes, int length)
{
	pq_sendint32(out, length);
	appendBinaryStringInfo(out, bytes, length);
}

StringInfo
kluster_get_bytes(StringInfo in)
{
	int length = (int) pq_getmsgint(in, sizeof(int32));
	StringInfo bytes = makeStringInfo();

	appendBinaryStringInfo(bytes, pq_getmsgbytes(in, length), length);
	return bytes;
}

/* The search path is only pg_catalog, so all other names get their schema. */
static void
put_name(StringInfo out, Oid output, Oid object)
{
	kluster_put_text(out, OidOutputFunctionCall(output, ObjectIdGetDatum(object)));
}

static Datum
get_name(StringInfo in, Oid input)
{
	return OidInputFunctionCall(input, kluster_get_bytes(in)->data, InvalidOid, -1);
}

static void
put_array(StringInfo out, Relation catalog, HeapTuple row, int column)
{
	bool is_null;
	Datum array = heap_getattr(row, column, RelationGetDescr(catalog), &is_null);

	pq_sendbyte(out, is_null);
	if (is_null)
		return;
	put_name(out, F_REGTYPEOUT, ARR_ELEMTYPE(DatumGetArrayTypeP(array)));
	kluster_put_text(out, OidOutputFunctionCall(F_ARRAY_OUT, array));
}

static Datum
get_array(StringInfo in, Oid owner, bool *is_null)
{
	KlusterElevation as_owner;
	Oid element;
	Datum array;

	*is_null = pq_getmsgbyte(in) != 0;
	if (*is_null)
		return (Datum) 0;
	element = DatumGetObjectId(get_name(in, F_REGTYPEIN));
	as_owner = kluster_act_as(owner);
	/* Stored values need not pass the checks of their domain. */
	array = OidInputFunctionCall(F_ARRAY_IN, kluster_get_bytes(in)->data, getBaseType(element), -1);
	ARR_ELEMTYPE((ArrayType *) DatumGetPointer(array)) = element;
	kluster_end_elevation(&as_owner);
	return array;
}

void
kluster_put_statistic(StringInfo out, Relation catalog, HeapTuple row, bool has_values)
{
	Form_pg_statistic form = (Form_pg_statistic) GETSTRUCT(row);

	pq_sendbyte(out, form->stainherit);
	pq_sendfloat4(out, form->stanullfrac);
	pq_sendint32(out, form->stawidth);
	pq_sendfloat4(out, form->stadistinct);
	for (int slot = 0; slot < STATISTIC_NUM_SLOTS; slot++)
	{
		int16 kind = has_values ? (&form->stakind1)[slot] : 0;

		pq_sendint16(out, kind);
		if (kind == 0)
			continue;
		put_name(out, F_REGOPERATOROUT, (&form->staop1)[slot]);
		put_name(out, F_REGCOLLATIONOUT, (&form->stacoll1)[slot]);
		put_array(out, catalog, row, Anum_pg_statistic_stanumbers1 + slot);
		put_array(out, catalog, row, Anum_pg_statistic_stavalues1 + slot);
	}
}

HeapTuple
kluster_get_statistic(StringInfo in, Relation catalog, Oid relid, AttrNumber column, Oid owner)
{
	Datum values[Natts_pg_statistic] = {0};
	bool nulls[Natts_pg_statistic] = {0};

	values[Anum_pg_statistic_starelid - 1] = ObjectIdGetDatum(relid);
	values[Anum_pg_statistic_staattnum - 1] = Int16GetDatum(column);
	values[Anum_pg_statistic_stainherit - 1] = BoolGetDatum(pq_getmsgbyte(in) != 0);
	values[Anum_pg_statistic_stanullfrac - 1] = Float4GetDatum(pq_getmsgfloat4(in));
	values[Anum_pg_statistic_stawidth - 1] = Int32GetDatum((int32) pq_getmsgint(in, sizeof(int32)));
	values[Anum_pg_statistic_stadistinct - 1] = Float4GetDatum(pq_getmsgfloat4(in));
	for (int slot = 0; slot < STATISTIC_NUM_SLOTS; slot++)
	{
		int16 kind = (int16) pq_getmsgint(in, sizeof(int16));
		int numbers = Anum_pg_statistic_stanumbers1 - 1 + slot;
		int elements = Anum_pg_statistic_stavalues1 - 1 + slot;

		values[Anum_pg_statistic_stakind1 - 1 + slot] = Int16GetDatum(kind);
		nulls[numbers] = nulls[elements] = true;
		if (kind == 0)
			continue;
		values[Anum_pg_statistic_staop1 - 1 + slot] = get_name(in, F_REGOPERATORIN);
		values[Anum_pg_statistic_stacoll1 - 1 + slot] = get_name(in, F_REGCOLLATIONIN);
		values[numbers] = get_array(in, owner, &nulls[numbers]);
		values[elements] = get_array(in, owner, &nulls[elements]);
	}
	return heap_form_tuple(RelationGetDescr(catalog), values, nulls);
}
