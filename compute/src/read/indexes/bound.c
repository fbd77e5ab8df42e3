/*
 * bound.c: comparisons of a column with a value that a shard cannot compare exactly.
 */
#include "postgres.h"

#include <float.h>
#include <math.h>

#include "access/transam.h"
#include "catalog/pg_type.h"
#include "nodes/nodeFuncs.h"
#include "utils/date.h"
#include "utils/datetime.h"
#include "utils/fmgrprotos.h"
#include "utils/lsyscache.h"
#include "utils/timestamp.h"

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

bool
kluster_can_bound(Relids own, Expr *condition)
{
	const OpExpr *operation = (const OpExpr *) condition;
	Oid column;
	Oid value;

	if (!IsA(condition, OpExpr) || operation->opno >= FirstGenbkiObjectId ||
		!kluster_is_value(own, lsecond(operation->args)))
		return false;
	column = getBaseType(exprType(linitial(operation->args)));
	value = getBaseType(exprType(lsecond(operation->args)));
	return (is_moment(column) && is_moment(value)) || (is_float(column) && is_float(value));
}

/* NaN is greater than all numbers. */
static void
append_float(StringInfo out, double value)
{
	double finite = isnan(value) ? DBL_MAX : Max(-DBL_MAX, Min(value, DBL_MAX));

	kluster_append_comparand(out, kluster_comparand_codec(FLOAT8OID, -1), Float8GetDatum(finite));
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

void
kluster_append_bound(StringInfo out, KlusterCodec *codec, Oid type, Datum value, bool is_upper)
{
	type = getBaseType(type);
	if (is_float(type))
		append_float(out, type == FLOAT4OID ? DatumGetFloat4(value) : DatumGetFloat8(value));
	else
		append_moment(out, codec, type, value, is_upper);
}
