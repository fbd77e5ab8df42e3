/*
 * bound.c: comparisons of a column with a value that a shard cannot compare exactly.
 */
#include "postgres.h"

#include <float.h>
#include <math.h>

#include "access/transam.h"
#include "catalog/pg_type.h"
#include "nodes/nodeFuncs.h"
#include "utils/array.h"
#include "utils/date.h"
#include "utils/datetime.h"
#include "utils/fmgroids.h"
#include "utils/fmgrprotos.h"
#include "utils/lsyscache.h"
#include "utils/timestamp.h"
#include "utils/typcache.h"

#include "read/indexes/bound.h"
#include "read/shippable.h"

/* Around a moment; more than any offset of a time zone, and any jump of it. */
#define NEAR_DAYS 2

/* From 2000 on; shards store no moment that is as far away. */
#define FAR_DAYS (10000 * 366)

static bool
is_moment(Oid type)
{
	return type == DATEOID || type == TIMESTAMPOID || type == TIMESTAMPTZOID;
}

static bool
is_float(Oid type)
{
	return type == FLOAT4OID || type == FLOAT8OID;
}

static bool
is_integer(Oid type)
{
	return type == INT2OID || type == INT4OID || type == INT8OID;
}

Oid
kluster_bound_operator(const Expr *condition, List **arguments)
{
	const ScalarArrayOpExpr *list = (const ScalarArrayOpExpr *) condition;
	const OpExpr *operation = (const OpExpr *) condition;

	*arguments = IsA(condition, OpExpr) ? operation->args : list->args;
	return IsA(condition, OpExpr) ? operation->opno : list->opno;
}

/* The range between the values of = ANY could be most of the table. */
static bool
is_range_of_list(const Expr *condition)
{
	const ScalarArrayOpExpr *list = (const ScalarArrayOpExpr *) condition;

	return IsA(condition, ScalarArrayOpExpr) && list->useOr && get_oprrest(list->opno) != F_EQSEL;
}

bool
kluster_can_bound(Relids own, Expr *condition)
{
	bool is_list = is_range_of_list(condition);
	List *arguments;
	Oid column;
	Oid value;

	if ((!IsA(condition, OpExpr) && !is_list) ||
		kluster_bound_operator(condition, &arguments) >= FirstGenbkiObjectId ||
		!kluster_is_value(own, lsecond(arguments)))
		return false;
	column = getBaseType(exprType(linitial(arguments)));
	value = getBaseType(exprType(lsecond(arguments)));
	if (is_list)
		value = get_element_type(value);
	return (is_moment(column) && is_moment(value)) || (is_float(column) && is_float(value)) ||
		   (is_list && is_integer(column) && is_integer(value));
}

/* A bound among the sentinels includes all of them, because they are out of order. */
static void
append_float(StringInfo out, double value, bool is_upper)
{
	double stored = kluster_stored_float(value);

	if (fabs(stored) >= KLUSTER_INFINITE_FLOAT)
		value = copysign(is_upper == (stored > 0) ? DBL_MAX : HUGE_VAL, stored);
	kluster_append_comparand(out, kluster_comparand_codec(FLOAT8OID, -1), Float8GetDatum(value));
}

/* In microseconds to the east of UTC. */
static int64
offset_at(Timestamp moment)
{
	struct pg_tm fields;
	fsec_t fraction;
	int west = 0;

	(void) timestamp2tm(moment, &west, &fields, &fraction, NULL, NULL);
	return -west * USECS_PER_SEC;
}

/* Near a change of the offset, local times are missing or occur twice. So the offset counts that leaves out fewer rows. */
static Timestamp
shifted(Timestamp moment, int sign, bool is_upper)
{
	int64 shift = sign * offset_at(moment);

	for (int day = -NEAR_DAYS; day <= NEAR_DAYS; day++)
	{
		int64 other = sign * offset_at(moment + day * USECS_PER_DAY);

		shift = is_upper ? Max(shift, other) : Min(shift, other);
	}
	return moment + shift;
}

static void
append_moment(StringInfo out, KlusterCodec *codec, Oid type, Datum value, bool is_upper)
{
	Oid column = codec->mapped.type;
	int overflow;
	Timestamp moment = type == DATEOID ? date2timestamp_opt_overflow(DatumGetDateADT(value), &overflow)
									   : DatumGetTimestamp(value);

	if (moment <= -FAR_DAYS * USECS_PER_DAY / 2 || moment >= FAR_DAYS * USECS_PER_DAY)
	{
		/* Beyond all finite values, and before the infinite ones. */
		Timestamp far = moment < 0 ? -FAR_DAYS * USECS_PER_DAY / 2 : FAR_DAYS * USECS_PER_DAY;

		moment = TIMESTAMP_NOT_FINITE(moment) && is_upper == (moment > 0) ? moment : far;
	}
	else if ((type == TIMESTAMPTZOID) != (column == TIMESTAMPTZOID))
		moment = shifted(moment, type == TIMESTAMPTZOID ? 1 : -1, is_upper);
	kluster_append_comparand(out, codec,
							 column == DATEOID
								 ? DirectFunctionCall1(timestamp_date, TimestampGetDatum(moment))
								 : TimestampGetDatum(moment));
}

/* Returns false if the array has no value. */
static bool
find_extreme(ArrayType *array, bool is_upper, Datum *extreme)
{
	FmgrInfo *compare = &lookup_type_cache(ARR_ELEMTYPE(array), TYPECACHE_CMP_PROC_FINFO)->cmp_proc_finfo;
	ArrayIterator items = array_create_iterator(array, 0, NULL);
	bool found = false;
	Datum item;
	bool is_null;

	while (array_iterate(items, &item, &is_null))
	{
		if (!is_null && (!found || (DatumGetInt32(FunctionCall2(compare, item, *extreme)) > 0) == is_upper))
			*extreme = item;
		found = found || !is_null;
	}
	array_free_iterator(items);
	return found;
}

void
kluster_append_bound(StringInfo out, KlusterCodec *codec, Oid type, Datum value, bool is_upper)
{
	type = getBaseType(type);
	if (type_is_array(type))
	{
		if (find_extreme(DatumGetArrayTypeP(value), is_upper, &value))
			kluster_append_bound(out, codec, get_element_type(type), value, is_upper);
		else
			appendStringInfoString(out, "NULL");
	}
	else if (is_integer(type))
		appendStringInfo(out, INT64_FORMAT, kluster_integer(type, value));
	else if (is_float(type))
		append_float(out, type == FLOAT4OID ? DatumGetFloat4(value) : DatumGetFloat8(value), is_upper);
	else
		append_moment(out, codec, type, value, is_upper);
}
