/*
 * computed_error.h: lets an expression on a shard fail with one of PostgreSQL's errors.
 *
 * MySQL has no function that raises an error, but a sum beyond the range of bigint does. Its message quotes the sum, whose first
 * number tells which error is meant.
 */
#ifndef KLUSTER_COMPUTED_ERROR_H
#define KLUSTER_COMPUTED_ERROR_H

#include "postgres.h"

typedef enum KlusterComputedError
{
	KLUSTER_SMALLINT_RANGE,
	KLUSTER_INTEGER_RANGE,
	KLUSTER_DATE_RANGE, /* of days since 2000 */
	KLUSTER_DIVISION_BY_ZERO,
	KLUSTER_BIGINT_OVERFLOW,
	KLUSTER_FIELD_OVERFLOW,
	KLUSTER_INFINITE_INTEGER,
	KLUSTER_NAN_SMALLINT,
	KLUSTER_NAN_INTEGER,
	KLUSTER_NAN_BIGINT,
	KLUSTER_INFINITE_DAYS
} KlusterComputedError;

/* For the ranges: MySQL text that has the value of `integer`, or fails. It computes `integer` once. */
extern char *kluster_within_range(KlusterComputedError error, const char *integer);

/*
 * For the others: MySQL text that fails, unless `zero` is NULL. `zero` gives 0 or 1, and uses a column: MySQL may compute
 * constants before it has a row.
 */
extern char *kluster_failing(KlusterComputedError error, const char *zero);

/* MySQL text that fails with an error of this session, as soon as it is computed for a row. */
extern char *kluster_postponed_error(const ErrorData *error);

/* Raises PostgreSQL's error if the message of ER_DATA_OUT_OF_RANGE is about a bigint. */
extern void kluster_raise_computed_error(const char *message);

#endif
