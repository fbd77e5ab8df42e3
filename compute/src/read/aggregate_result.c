/*
 * aggregate_result.c: results of aggregates that the compute node makes from a sum and a count.
 *
 * PostgreSQL has no function that makes a state from a sum. So states are written as int8_avg_serialize() and
 * numeric_avg_serialize() write them. Their format is the same in PostgreSQL 14 to 18.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "libpq/pqformat.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"

#include "base/compat.h"
#include "read/aggregate_result.h"
#include "types/decimal.h"
#include "types/special_value.h"

/* The binary form of a numeric begins with four numbers: digits, weight, sign and scale. */
#define HEADER_FIELDS 4
#define WEIGHT_FIELD 1

KlusterResultKind
kluster_result_kind(const Expr *expression)
{
	const Aggref *aggregate = (const Aggref *) expression;
	bool is_partial;

	if (!IsA(expression, Aggref))
		return KLUSTER_ONE_FIELD;
	is_partial = aggregate->aggsplit == AGGSPLIT_INITIAL_SERIAL;
	switch (aggregate->aggfnoid)
	{
		case F_AVG_INT2:
		case F_AVG_INT4:
			return is_partial ? KLUSTER_INTEGERS_STATE : KLUSTER_AVERAGE;
		case F_AVG_INT8:
			return is_partial ? KLUSTER_BIGINTS_STATE : KLUSTER_AVERAGE;
		case F_AVG_NUMERIC:
			return is_partial ? KLUSTER_NUMERICS_STATE : KLUSTER_AVERAGE;
		case F_SUM_INT8:
			return is_partial ? KLUSTER_BIGINTS_STATE : KLUSTER_ONE_FIELD;
		case F_SUM_NUMERIC:
			return is_partial ? KLUSTER_NUMERICS_STATE : KLUSTER_ONE_FIELD;
		default:
			return KLUSTER_ONE_FIELD;
	}
}

static Datum
integers_state(const char *sum, const char *count)
{
	Datum state[] = {Int64GetDatum(pg_strtoint64(count)), Int64GetDatum(pg_strtoint64(sum))};

	return PointerGetDatum(
		construct_array(state, lengthof(state), INT8OID, sizeof(int64), FLOAT8PASSBYVAL, TYPALIGN_DOUBLE));
}

/* A state contains the binary form of a numeric, but with 32 instead of 16 bits for each number of the header. */
static void
append_sum(StringInfo state, const char *sum)
{
	bytea *binary = DatumGetByteaP(DirectFunctionCall1(numeric_send, kluster_read_decimal(sum, -1)));
	StringInfoData in = {.data = VARDATA(binary), .len = VARSIZE(binary) - VARHDRSZ};

	for (int i = 0; i < HEADER_FIELDS; i++)
	{
		unsigned int field = pq_getmsgint(&in, sizeof(int16));

		pq_sendint32(state, i == WEIGHT_FIELD ? (uint32) (int16) field : field);
	}
	appendBinaryStringInfo(state, in.data + in.cursor, in.len - in.cursor);
}

static Datum
serialized_state(KlusterResultKind kind, const char *sum, const char *count)
{
	bool is_nan = strcmp(sum, "NaN") == 0;
	StringInfoData state;

	pq_begintypsend(&state);
	pq_sendint64(&state, pg_strtoint64(count));
	append_sum(&state, is_nan ? "0" : sum);
	if (kind == KLUSTER_NUMERICS_STATE)
	{
		/* The largest scale and its number of values, which only window functions use. */
		pq_sendint32(&state, 0);
		pq_sendint64(&state, 0);
		/* The numbers of NaN, Infinity and -Infinity. One is as good as many. */
		pq_sendint64(&state, is_nan);
		pq_sendint64(&state, 0);
		pq_sendint64(&state, 0);
	}
	return PointerGetDatum(pq_endtypsend(&state));
}

static const char *
field_of(char **fields, int number)
{
	const char *field = fields[number];

	return field != NULL && field[0] == KLUSTER_SAME_FIELD ? fields[atoi(field + 1)] : field;
}

Datum
kluster_aggregate_result(KlusterResultKind kind, char **fields, int first, int nan_digits, bool *is_null)
{
	const char *sum = field_of(fields, first);
	const char *count = field_of(fields, first + 1);

	*is_null = sum == NULL;
	if (*is_null)
		return (Datum) 0;
	if (kluster_is_nan_text(sum, nan_digits))
		sum = "NaN";
	switch (kind)
	{
		case KLUSTER_AVERAGE:
			return DirectFunctionCall2(numeric_div, kluster_read_decimal(sum, -1),
									   kluster_read_decimal(count, -1));
		case KLUSTER_INTEGERS_STATE:
			return integers_state(sum, count);
		case KLUSTER_BIGINTS_STATE:
		case KLUSTER_NUMERICS_STATE:
			return serialized_state(kind, sum, count);
		case KLUSTER_ONE_FIELD:
			break;
	}
	elog(ERROR, "a result of kind %d is not made from a sum and a count", (int) kind);
}
