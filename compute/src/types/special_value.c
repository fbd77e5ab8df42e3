/*
 * special_value.c: the sentinels of NaN and the infinities.
 */
#include "postgres.h"

#include <math.h>

#include "datatype/timestamp.h"
#include "utils/float.h"

#include "base/assertion.h"
#include "types/special_value.h"

/* Zeros follow. Readers of the binary log tell it from a value by these digits. */
#define NAN_BEGINNING "978097078031415"

/* The most that every scale leaves. */
#define MORE_NAN_DIGITS (KLUSTER_DECIMAL_PRECISION - KLUSTER_DECIMAL_SCALE)

#define LARGEST_FLOAT "1.7976931348623157e308"

/* Twice the distance between the largest doubles. */
#define TWO_STEPS "3.99168061906944e292"

/* Few sizes, so that most columns can be compared as they are, and get more digits without a change on the shard. */
int
kluster_nan_digits(const KlusterType *type)
{
	int whole;

	if (type->form != KLUSTER_DECIMAL || type->typmod < VARHDRSZ ||
		kluster_precision_of(type->typmod) >= KLUSTER_DECIMAL_PRECISION)
		return 0;
	whole = kluster_precision_of(type->typmod) - kluster_scale_of(type->typmod);
	return whole < KLUSTER_NAN_DIGITS ? KLUSTER_NAN_DIGITS
		   : whole < MORE_NAN_DIGITS  ? MORE_NAN_DIGITS
									  : KLUSTER_DECIMAL_PRECISION - kluster_scale_of(type->typmod);
}

char *
kluster_type_with_room(const KlusterType *type)
{
	bool is_timestamp = type->form == KLUSTER_TIMESTAMP || type->form == KLUSTER_TIMESTAMPTZ;

	if (kluster_nan_digits(type) > 0)
		return psprintf("decimal(%d,%d)", kluster_nan_digits(type) + kluster_scale_of(type->typmod),
						kluster_scale_of(type->typmod));
	if (type->form == KLUSTER_DATE ||
		(is_timestamp && type->typmod >= 0 && type->typmod < MAX_TIMESTAMP_PRECISION))
		return "datetime(6)";
	return NULL;
}

char *
kluster_round_number(char first, int digits)
{
	char *text = palloc0(digits + 1);

	KLUSTER_ASSERT(digits > 0);
	memset(text, '0', digits);
	text[0] = first;
	return text;
}

char *
kluster_nan_text(int digits)
{
	KLUSTER_ASSERT(digits >= (int) strlen(NAN_BEGINNING));
	return memcpy(kluster_round_number('9', digits), NAN_BEGINNING, strlen(NAN_BEGINNING));
}

bool
kluster_is_nan_text(const char *text, int digits)
{
	return text[0] == '9' && strncmp(text, NAN_BEGINNING, strlen(NAN_BEGINNING)) == 0 &&
		   (int) strspn(text, "0123456789") == digits;
}

double
kluster_stored_float(double value)
{
	return isnan(value) ? KLUSTER_NAN_FLOAT : isinf(value) ? copysign(KLUSTER_INFINITE_FLOAT, value) : value;
}

double
kluster_float_stored_as(double stored)
{
	if (stored == KLUSTER_NAN_FLOAT)
		return get_float8_nan();
	return fabs(stored) == KLUSTER_INFINITE_FLOAT ? copysign(get_float8_infinity(), stored) : stored;
}

/* The numbers beyond the sentinels move into their places. */
char *
kluster_float_rank(const char *stored)
{
	return psprintf("(CASE WHEN %1$s > %3$s THEN %1$s - " TWO_STEPS " WHEN %1$s = %3$s THEN " LARGEST_FLOAT
					" WHEN %1$s = %2$s THEN " LARGEST_FLOAT " - " TWO_STEPS
					" / 2 WHEN %1$s = -%2$s THEN -" LARGEST_FLOAT " WHEN %1$s < -%2$s THEN %1$s + " TWO_STEPS
					" / 2 ELSE %1$s END)",
					stored, CppAsString2(KLUSTER_INFINITE_FLOAT), CppAsString2(KLUSTER_NAN_FLOAT));
}
