/*
 * encode_scalar.c: the bytes of numbers, times, addresses, binary strings and enumerations.
 */
#include "postgres.h"

#include <math.h>
#include <sys/socket.h>

#include "catalog/pg_enum.h"
#include "storage/itemptr.h"
#include "utils/date.h"
#include "utils/inet.h"
#include "utils/lsyscache.h"
#include "utils/numeric.h"
#include "utils/syscache.h"
#include "utils/timestamp.h"
#include "utils/typcache.h"
#include "utils/varbit.h"

#include "base/compat.h"
#include "index/codec/encoder.h"
#include "index/index_codec.h"
#include "types/enum_label.h"

#define SIGN_BIT (UINT64CONST(1) << 63)

static void
append_last_bytes(StringInfo out, uint64 bits, int count)
{
	while (count-- > 0)
		appendStringInfoCharMacro(out, (char) (bits >> (count * 8)));
}

void
kluster_invert(StringInfo out, int start)
{
	for (int i = start; i < out->len; i++)
		out->data[i] = (char) ~out->data[i];
}

/* The first byte has the sign and the number of bytes that follow. */
void
kluster_encode_integer(StringInfo out, int64 number)
{
	int count = 0;

	for (uint64 rest = (uint64) (number < 0 ? ~number : number); rest != 0; rest >>= 8)
		count++;
	appendStringInfoCharMacro(out, (char) (number < 0 ? 0x7f - count : 0x80 + count));
	append_last_bytes(out, (uint64) number, count);
}

/* It ends with 0, so 0 and 1 are written as two bytes. */
void
kluster_encode_binary(StringInfo out, const char *bytes, Size length)
{
	for (Size i = 0; i < length; i++)
	{
		bool is_escaped = (uint8) bytes[i] <= 1;

		if (is_escaped)
			appendStringInfoCharMacro(out, 1);
		appendStringInfoCharMacro(out, (char) (bytes[i] + is_escaped));
	}
	appendStringInfoCharMacro(out, 0);
}

static void
encode_bool(StringInfo out, KlusterEncoder *self, Datum value)
{
	appendStringInfoChar(out, DatumGetBool(value) ? 1 : 0);
}

static void
encode_char(StringInfo out, KlusterEncoder *self, Datum value)
{
	appendStringInfoChar(out, DatumGetChar(value));
}

static void
encode_int2(StringInfo out, KlusterEncoder *self, Datum value)
{
	kluster_encode_integer(out, DatumGetInt16(value));
}

static void
encode_int4(StringInfo out, KlusterEncoder *self, Datum value)
{
	kluster_encode_integer(out, DatumGetInt32(value));
}

static void
encode_int8(StringInfo out, KlusterEncoder *self, Datum value)
{
	kluster_encode_integer(out, DatumGetInt64(value));
}

static void
encode_unsigned(StringInfo out, KlusterEncoder *self, Datum value)
{
	append_last_bytes(out, DatumGetUInt64(value), 8);
}

static void
encode_oid(StringInfo out, KlusterEncoder *self, Datum value)
{
	kluster_encode_integer(out, DatumGetObjectId(value));
}

/* A value of regclass or a similar type has another OID on each compute node. */
static void
prepare_oid(KlusterEncoder *self)
{
	if (self->type == OIDOID)
		return;
	self->encode = NULL;
	self->is_ordered = self->is_exact = false;
}

static void
encode_tid(StringInfo out, KlusterEncoder *self, Datum value)
{
	ItemPointer place = (ItemPointer) DatumGetPointer(value);

	kluster_encode_integer(out, ItemPointerGetBlockNumberNoCheck(place));
	kluster_encode_integer(out, ItemPointerGetOffsetNumberNoCheck(place));
}

/* All NaNs are equal and greater than the numbers, and -0 equals 0. */
static void
append_double(StringInfo out, double number)
{
	uint64 bits = 0;

	if (number != 0)
		memcpy(&bits, &number, sizeof(bits));
	append_last_bytes(out, isnan(number) ? PG_UINT64_MAX : number < 0 ? ~bits : bits | SIGN_BIT, 8);
}

static void
encode_float4(StringInfo out, KlusterEncoder *self, Datum value)
{
	append_double(out, DatumGetFloat4(value));
}

static void
encode_float8(StringInfo out, KlusterEncoder *self, Datum value)
{
	append_double(out, DatumGetFloat8(value));
}

/* The position of the decimal point, then pairs of digits without the zeros at both ends. Changes `digits`. */
static void
append_magnitude(StringInfo out, char *digits)
{
	int point = (int) strcspn(digits, ".");
	int first;
	int end;

	if (digits[point] == '.')
		memmove(digits + point, digits + point + 1, strlen(digits + point));
	first = (int) strspn(digits, "0");
	end = (int) strlen(digits);
	while (digits[end - 1] == '0')
		end--;
	kluster_encode_integer(out, point - first);
	for (int i = first; i < end; i += 2)
		appendStringInfoCharMacro(out, (char) (1 + (digits[i] - '0') * 10 +
											   (i + 1 < end ? digits[i + 1] - '0' : 0)));
	appendStringInfoCharMacro(out, 0);
}

void
kluster_encode_numeric(StringInfo out, KlusterEncoder *self, Datum value)
{
	enum
	{
		LEAST = 1,
		NEGATIVE,
		ZERO,
		POSITIVE,
		GREATEST,
		NOT_A_NUMBER
	};
	Numeric number = DatumGetNumeric(value);
	char *text = numeric_normalize(number);
	bool is_negative = *text == '-';
	int start = out->len + 1;

	if (numeric_is_nan(number))
		appendStringInfoChar(out, NOT_A_NUMBER);
	else if (numeric_is_inf(number))
		appendStringInfoChar(out, is_negative ? LEAST : GREATEST);
	else if (strpbrk(text, "123456789") == NULL)
		appendStringInfoChar(out, ZERO);
	else
	{
		appendStringInfoChar(out, is_negative ? NEGATIVE : POSITIVE);
		append_magnitude(out, text + is_negative);
		if (is_negative)
			kluster_invert(out, start);
	}
}

/* Days, and the microseconds within the last one. Microseconds alone would overflow for dates and intervals. */
static void
append_days(StringInfo out, int64 days, int64 microseconds)
{
	int64 rest = microseconds % USECS_PER_DAY;

	kluster_encode_integer(out, days + microseconds / USECS_PER_DAY - (rest < 0));
	kluster_encode_integer(out, rest < 0 ? rest + USECS_PER_DAY : rest);
}

static void
encode_date(StringInfo out, KlusterEncoder *self, Datum value)
{
	append_days(out, DatumGetDateADT(value), 0);
}

static void
encode_timestamp(StringInfo out, KlusterEncoder *self, Datum value)
{
	Timestamp time = DatumGetTimestamp(value);

	if (TIMESTAMP_NOT_FINITE(time))
		append_days(out, TIMESTAMP_IS_NOBEGIN(time) ? DATEVAL_NOBEGIN : DATEVAL_NOEND, 0);
	else
		append_days(out, 0, time);
}

/* Both types have the same comparison function. */
static void
prepare_timestamp(KlusterEncoder *self)
{
	if (self->type == TIMESTAMPTZOID)
		self->group = KLUSTER_INSTANTS;
}

static void
encode_interval(StringInfo out, KlusterEncoder *self, Datum value)
{
	Interval *interval = DatumGetIntervalP(value);

	append_days(out, (int64) interval->month * DAYS_PER_MONTH + interval->day, interval->time);
}

static void
encode_timetz(StringInfo out, KlusterEncoder *self, Datum value)
{
	TimeTzADT *time = DatumGetTimeTzADTP(value);

	kluster_encode_integer(out, time->time + time->zone * USECS_PER_SEC);
	kluster_encode_integer(out, time->zone);
}

/* Types that are a row of bytes. */
static void
encode_fixed(StringInfo out, KlusterEncoder *self, Datum value)
{
	appendBinaryStringInfo(out, DatumGetPointer(value), ((TypeCacheEntry *) self->state)->typlen);
}

static void
prepare_fixed(KlusterEncoder *self)
{
	self->state = lookup_type_cache(self->type, 0);
}

void
kluster_encode_network(StringInfo out, Datum value, uint8 fill)
{
	inet *address = DatumGetInetPP(value);

	appendStringInfoChar(out, ip_family(address) == PGSQL_AF_INET ? 4 : 6);
	for (int i = 0; i < ip_addrsize(address); i++)
	{
		uint8 host = 0xff >> Min(Max(ip_bits(address) - i * 8, 0), 8);

		appendStringInfoChar(out, (char) ((ip_addr(address)[i] & ~host) | (fill & host)));
	}
}

static void
encode_inet(StringInfo out, KlusterEncoder *self, Datum value)
{
	inet *address = DatumGetInetPP(value);

	kluster_encode_network(out, PointerGetDatum(address), 0);
	appendStringInfoChar(out, (char) ip_bits(address));
	appendBinaryStringInfo(out, (char *) ip_addr(address), ip_addrsize(address));
}

static void
encode_bytea(StringInfo out, KlusterEncoder *self, Datum value)
{
	bytea *bytes = DatumGetByteaPP(value);

	kluster_encode_binary(out, VARDATA_ANY(bytes), VARSIZE_ANY_EXHDR(bytes));
}

static void
encode_bits(StringInfo out, KlusterEncoder *self, Datum value)
{
	VarBit *bits = DatumGetVarBitP(value);

	kluster_encode_binary(out, (char *) VARBITS(bits), VARBITBYTES(bits));
	kluster_encode_integer(out, VARBITLEN(bits));
}

static void
encode_enum(StringInfo out, KlusterEncoder *self, Datum value)
{
	const char *stored =
		self->purpose == KLUSTER_FOR_ORDER ? NULL : kluster_stored_label(DatumGetObjectId(value));
	HeapTuple tuple = SearchSysCache1(ENUMOID, value);
	Form_pg_enum form;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for enum value %u", DatumGetObjectId(value));
	form = (Form_pg_enum) GETSTRUCT(tuple);
	if (stored == NULL)
		stored = NameStr(form->enumlabel);
	if (self->purpose == KLUSTER_FOR_ORDER)
		append_double(out, form->enumsortorder);
	else
		appendBinaryStringInfo(out, stored, (int) strlen(stored) + 1);
	ReleaseSysCache(tuple);
}

static void
prepare_enum(KlusterEncoder *self)
{
	self->is_ordered = self->is_volatile = self->purpose == KLUSTER_FOR_ORDER;
	if (self->is_ordered)
		self->version = list_make1(KLUSTER_ENUM_VERSION);
}

/* The types of the extension isn use btint8cmp. The names with "gin" are those of btree_gin. */
const KlusterComparison kluster_scalar_comparisons[] = {
	{"btint4cmp", encode_int4, KLUSTER_INTEGERS},
	{"btint8cmp", encode_int8, KLUSTER_INTEGERS},
	{"btint2cmp", encode_int2, KLUSTER_INTEGERS},
	{"btboolcmp", encode_bool},
	{"btcharcmp", encode_char},
	{"btoidcmp", encode_oid, .prepare = prepare_oid},
	{"bttidcmp", encode_tid},
	{"cash_cmp", encode_int8},
	{"pg_lsn_cmp", encode_unsigned},
	{"xid8cmp", encode_unsigned},
	{"btfloat4cmp", encode_float4, KLUSTER_FLOATS},
	{"btfloat8cmp", encode_float8, KLUSTER_FLOATS},
	{"numeric_cmp", kluster_encode_numeric},
	{"gin_numeric_cmp", kluster_encode_numeric},
	{"date_cmp", encode_date, KLUSTER_LOCAL_TIMES},
	{"timestamp_cmp", encode_timestamp, KLUSTER_LOCAL_TIMES, prepare_timestamp},
	{"time_cmp", encode_int8},
	{"timetz_cmp", encode_timetz},
	{"interval_cmp", encode_interval},
	{"uuid_cmp", encode_fixed, .prepare = prepare_fixed},
	{"macaddr_cmp", encode_fixed, .prepare = prepare_fixed},
	{"macaddr8_cmp", encode_fixed, .prepare = prepare_fixed},
	{"network_cmp", encode_inet},
	{"byteacmp", encode_bytea},
	{"bitcmp", encode_bits},
	{"enum_cmp", encode_enum, .prepare = prepare_enum},
	{"gin_enum_cmp", encode_enum, .prepare = prepare_enum},
	{NULL},
};
