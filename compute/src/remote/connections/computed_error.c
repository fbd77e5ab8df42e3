/*
 * computed_error.c: writes sums that leave the range of bigint, and recognises them in messages.
 */
#include "postgres.h"

#include "datatype/timestamp.h"

#include "remote/connections/computed_error.h"

#define OUT_OF_RANGE "BIGINT value is out of range in '("

/* Above the `most` of all errors without a range. */
#define TOO_MUCH 100

typedef struct Error
{
	int64 least; /* the values that pass */
	int64 most;
	int code;
	const char *message;
} Error;

static const Error errors[] = {
	[KLUSTER_SMALLINT_RANGE] = {PG_INT16_MIN, PG_INT16_MAX, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
								"smallint out of range"},
	[KLUSTER_INTEGER_RANGE] = {PG_INT32_MIN, PG_INT32_MAX, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
							   "integer out of range"},
	[KLUSTER_DATE_RANGE] = {DATETIME_MIN_JULIAN - POSTGRES_EPOCH_JDATE,
							DATE_END_JULIAN - POSTGRES_EPOCH_JDATE - 1, ERRCODE_DATETIME_VALUE_OUT_OF_RANGE,
							"date out of range"},
	[KLUSTER_DIVISION_BY_ZERO] = {-1, 51, ERRCODE_DIVISION_BY_ZERO, "division by zero"},
	[KLUSTER_BIGINT_OVERFLOW] = {-1, 54, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE, "bigint out of range"},
	[KLUSTER_FIELD_OVERFLOW] = {-1, 52, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE, "numeric field overflow"},
	[KLUSTER_INFINITE_INTEGER] = {-1, 53, ERRCODE_FEATURE_NOT_SUPPORTED,
								  "cannot convert infinity to integer"},
};

static int64
room_above(const Error *error)
{
	return PG_INT64_MAX - error->most;
}

static int64
room_below(const Error *error)
{
	return PG_INT64_MIN - error->least;
}

char *
kluster_within_range(KlusterComputedError error, const char *integer)
{
	long long above = room_above(&errors[error]);
	long long below = room_below(&errors[error]);

	return psprintf("((%lld + ((%lld + %s) - %lld)) + %lld)", below, above, integer, above, -below);
}

char *
kluster_failing(KlusterComputedError error, const char *zero)
{
	return psprintf("(" INT64_FORMAT " + (%d + %s))", room_above(&errors[error]), TOO_MUCH, zero);
}

static const char *
behind(const char *text, const char *start)
{
	return strncmp(text, start, strlen(start)) == 0 ? text + strlen(start) : text;
}

void
kluster_raise_computed_error(const char *message)
{
	const char *sum = behind(message, OUT_OF_RANGE);
	const char *number = behind(sum, "<cache>(");
	const char *digits = behind(number, "-(");
	int64 first = strtoll(digits, NULL, 10);

	for (size_t i = 0; sum != message && i < lengthof(errors); i++)
		if (digits == number ? first == room_above(&errors[i]) : -first == room_below(&errors[i]))
			ereport(ERROR, (errcode(errors[i].code), errmsg_internal("%s", errors[i].message)));
	if (behind(message, "BIGINT ") != message)
		ereport(ERROR, (errcode(ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE), errmsg("bigint out of range")));
}
