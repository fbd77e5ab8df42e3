/*
 * decimal.c: makes numerics without numeric_in(), which takes most of the time of reading rows that have them.
 *
 * It writes the short form in which PostgreSQL stores numerics on disk. Because of pg_upgrade, this form is the same in all versions.
 */
#include "postgres.h"

#include "utils/builtins.h"

#include "base/compat.h"
#include "types/decimal.h"
#include "types/type_map.h"

/* A digit of a numeric has four decimal digits. */
#define GROUP 4

/* The 16 bits before the digits. The weight is the power of 10,000 of the first digit, in two's complement. */
#define SHORT_FORM 0x8000
#define NEGATIVE 0x2000
#define SCALE_SHIFT 7
#define WEIGHT_MASK 0x7f

#define MOST_DIGITS ((KLUSTER_DECIMAL_PRECISION + KLUSTER_DECIMAL_SCALE) / GROUP + 3)

typedef struct Parts
{
	bool is_negative;
	const char *whole;
	int whole_length;
	const char *fraction;
	int scale;
} Parts;

static int
count_digits(const char *text)
{
	int count = 0;

	while (text[count] >= '0' && text[count] <= '9')
		count++;
	return count;
}

/* False if the text is no plain decimal of MySQL. */
static bool
split(const char *text, Parts *parts)
{
	const char *end;

	parts->is_negative = *text == '-';
	parts->whole = text + parts->is_negative;
	parts->whole_length = count_digits(parts->whole);
	end = parts->whole + parts->whole_length;
	parts->fraction = end + (*end == '.');
	parts->scale = count_digits(parts->fraction);
	end = parts->fraction + parts->scale;
	if (*end == KLUSTER_SCALE_SIGN && atoi(end + 1) >= 0)
		parts->scale = Min(parts->scale, atoi(end + 1));
	else if (*end != '\0')
		return false;
	return parts->whole_length > 0 && parts->whole_length <= KLUSTER_DECIMAL_PRECISION &&
		   parts->scale <= KLUSTER_DECIMAL_SCALE;
}

/* A table that was only declared may have another type on the shard. */
static bool
fits(const Parts *parts, int32 typmod)
{
	return typmod < VARHDRSZ || (parts->scale == kluster_scale_of(typmod) &&
								 parts->whole_length + parts->scale <= kluster_precision_of(typmod));
}

static Datum
numeric_of(const Parts *parts)
{
	int16 digits[MOST_DIGITS];
	int weight = (parts->whole_length - 1) / GROUP;
	int first = 0;
	int end = 0;
	char *numeric;
	uint16 header;

	for (int at = 0, length = parts->whole_length - weight * GROUP; at < parts->whole_length; length = GROUP)
	{
		int digit = 0;

		while (length-- > 0)
			digit = digit * 10 + (parts->whole[at++] - '0');
		digits[end++] = (int16) digit;
	}
	for (int at = 0; at < parts->scale;)
	{
		int digit = 0;

		for (int i = 0; i < GROUP; i++, at++)
			digit = digit * 10 + (at < parts->scale ? parts->fraction[at] - '0' : 0);
		digits[end++] = (int16) digit;
	}
	while (first < end && digits[first] == 0)
		first++;
	while (end > first && digits[end - 1] == 0)
		end--;
	header = SHORT_FORM | (parts->scale << SCALE_SHIFT);
	if (end > first)
		header |= (parts->is_negative ? NEGATIVE : 0) | ((weight - first) & WEIGHT_MASK);
	numeric = palloc(VARHDRSZ + sizeof(int16) * (1 + end - first));
	SET_VARSIZE(numeric, VARHDRSZ + sizeof(int16) * (1 + end - first));
	memcpy(VARDATA(numeric), &header, sizeof(header));
	for (int i = first; i < end; i++)
		((int16 *) VARDATA(numeric))[1 + i - first] = digits[i];
	return PointerGetDatum(numeric);
}

Datum
kluster_read_decimal(const char *text, int32 typmod)
{
	Parts parts;
	Datum value;

	if (split(text, &parts))
	{
		value = numeric_of(&parts);
		return fits(&parts, typmod) ? value : DirectFunctionCall2(numeric, value, Int32GetDatum(typmod));
	}
	return DirectFunctionCall3(numeric_in, CStringGetDatum(text), ObjectIdGetDatum(InvalidOid),
							   Int32GetDatum(typmod));
}
