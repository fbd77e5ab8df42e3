/*
 * computed_error.c: writes sums that leave the range of bigint, and recognises them in messages.
 */
#include "postgres.h"

#include "datatype/timestamp.h"
#include "utils/memutils.h"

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
	[KLUSTER_NAN_SMALLINT] = {-1, 55, ERRCODE_FEATURE_NOT_SUPPORTED, "cannot convert NaN to smallint"},
	[KLUSTER_NAN_INTEGER] = {-1, 56, ERRCODE_FEATURE_NOT_SUPPORTED, "cannot convert NaN to integer"},
	[KLUSTER_NAN_BIGINT] = {-1, 57, ERRCODE_FEATURE_NOT_SUPPORTED, "cannot convert NaN to bigint"},
	[KLUSTER_INFINITE_DAYS] = {-1, 58, ERRCODE_DATETIME_VALUE_OUT_OF_RANGE, "cannot subtract infinite dates"},
};

/* Postponed errors take the numbers from here on, in turns. */
#define FIRST_POSTPONED 1000
#define MOST_POSTPONED 256

/* NULL: the number is unused. */
static ErrorData *postponed[MOST_POSTPONED];
static int latest = 0;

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

static char *
copy_of(const char *text)
{
	return text == NULL ? NULL : pstrdup(text);
}

static bool
is_same_text(const char *one, const char *other)
{
	return one == NULL || other == NULL ? one == other : strcmp(one, other) == 0;
}

/* The same error keeps its number, because each partition and each run of a scan can have it. */
static int
number_of(const ErrorData *error)
{
	MemoryContext caller;
	ErrorData *copy;

	for (int i = 0; i < MOST_POSTPONED; i++)
		if (postponed[i] != NULL && postponed[i]->sqlerrcode == error->sqlerrcode &&
			is_same_text(postponed[i]->message, error->message) &&
			is_same_text(postponed[i]->detail, error->detail) &&
			is_same_text(postponed[i]->hint, error->hint) &&
			is_same_text(postponed[i]->schema_name, error->schema_name) &&
			is_same_text(postponed[i]->table_name, error->table_name) &&
			is_same_text(postponed[i]->column_name, error->column_name) &&
			is_same_text(postponed[i]->datatype_name, error->datatype_name) &&
			is_same_text(postponed[i]->constraint_name, error->constraint_name))
			return i;
	caller = MemoryContextSwitchTo(TopMemoryContext);
	copy = palloc(sizeof(ErrorData));
	*copy = (ErrorData){.sqlerrcode = error->sqlerrcode,
						.message = copy_of(error->message),
						.detail = copy_of(error->detail),
						.hint = copy_of(error->hint),
						.schema_name = copy_of(error->schema_name),
						.table_name = copy_of(error->table_name),
						.column_name = copy_of(error->column_name),
						.datatype_name = copy_of(error->datatype_name),
						.constraint_name = copy_of(error->constraint_name),
						.elevel = ERROR};
	MemoryContextSwitchTo(caller);
	latest = (latest + 1) % MOST_POSTPONED;
	if (postponed[latest] != NULL)
		FreeErrorData(postponed[latest]);
	postponed[latest] = copy;
	return latest;
}

/* RAND() keeps MySQL from computing it before it has a row. */
char *
kluster_postponed_error(const ErrorData *error)
{
	return psprintf("(" INT64_FORMAT " + (%d + (RAND() < 0)))",
					PG_INT64_MAX - FIRST_POSTPONED - number_of(error), FIRST_POSTPONED + MOST_POSTPONED);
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
	uint64 place = (uint64) (PG_INT64_MAX - FIRST_POSTPONED) - (uint64) first;

	if (place < MOST_POSTPONED && postponed[place] != NULL && strstr(digits, "rand()") != NULL)
		ThrowErrorData(postponed[place]);
	for (size_t i = 0; sum != message && i < lengthof(errors); i++)
		if (digits == number ? first == room_above(&errors[i])
							 : first != PG_INT64_MAX && -first == room_below(&errors[i]))
			ereport(ERROR, (errcode(errors[i].code), errmsg_internal("%s", errors[i].message)));
	if (behind(message, "BIGINT ") != message)
		ereport(ERROR, (errcode(ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE), errmsg("bigint out of range")));
}
