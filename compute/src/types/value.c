/*
 * value.c: converts values to MySQL literals, and fields of MySQL's rows to values.
 */
#include "postgres.h"

#include <math.h>

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/pg_type.h"
#include "common/shortest_dec.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/bytea.h"
#include "utils/date.h"
#include "utils/datetime.h"
#include "utils/float.h"
#include "utils/lsyscache.h"
#include "utils/numeric.h"
#include "utils/syscache.h"
#include "utils/timestamp.h"
#include "utils/typcache.h"
#include "utils/uuid.h"

#include "base/compat.h"
#include "base/elevation.h"
#include "types/decimal.h"
#include "types/enum_label.h"
#include "base/quote.h"
#include "types/range_text.h"
#include "types/stand_in.h"
#include "types/value.h"

/* The type of the elements or bounds; InvalidOid if the type has none. */
static Oid
part_of(Oid type)
{
	if (type_is_multirange(type))
		return get_multirange_range(type);
	return type_is_range(type) ? get_range_subtype(type) : get_element_type(type);
}

/*
 * The input function for an array of a domain runs the checks of the domain, which PostgreSQL does only for new values. They are code of its
 * owner, and must not run as a superuser who reads the table. Returns InvalidOid for types other than arrays and ranges of domains.
 */
static Oid
owner_of_checks(Oid type)
{
	HeapTuple tuple;
	Oid owner;

	for (Oid part = type; OidIsValid(part); part = part_of(type))
		type = part;
	if (get_typtype(type) != TYPTYPE_DOMAIN)
		return InvalidOid;
	tuple = SearchSysCache1(TYPEOID, ObjectIdGetDatum(type));
	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "type %u is not in the catalogs", type);
	owner = ((Form_pg_type) GETSTRUCT(tuple))->typowner;
	ReleaseSysCache(tuple);
	return owner;
}

KlusterCodec *
kluster_codec(Oid type, int32 typmod)
{
	KlusterCodec *codec = palloc0(sizeof(KlusterCodec));
	Oid function;
	bool is_varlena;
	Oid written;

	if (!kluster_type_of(type, typmod, &codec->mapped))
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("shards cannot store values of type %s", format_type_be(type))));
	/* The functions of xml depend on xmloption, and change its declaration. Its values are those of text. */
	written = codec->mapped.type == XMLOID ? TEXTOID : codec->mapped.type;
	getTypeOutputInfo(written, &function, &is_varlena);
	fmgr_info(function, &codec->output);
	getTypeInputInfo(written, &function, &codec->io_param);
	fmgr_info(function, &codec->input);
	codec->nan_digits = kluster_nan_digits(&codec->mapped);
	codec->checked_as = owner_of_checks(codec->mapped.type);
	if (codec->mapped.form == KLUSTER_ARRAY)
	{
		Oid element = kluster_array_element(codec->mapped.type);

		codec->element = kluster_codec(element, codec->mapped.typmod);
		get_typlenbyvalalign(element, &codec->element_length, &codec->element_by_value,
							 &codec->element_align);
	}
	if (codec->mapped.form == KLUSTER_OPAQUE && get_typtype(codec->mapped.type) == TYPTYPE_COMPOSITE)
		codec->row = kluster_row_codec(codec->mapped.type);
	return codec;
}

void
kluster_fit_codec(KlusterCodec *codec, int length)
{
	if (length == KLUSTER_NO_ROOM)
		codec->lacks_room = true;
	else if (codec->mapped.form == KLUSTER_DECIMAL)
		codec->nan_digits = length;
	else
		codec->longest = length;
}

/*
 * Some text forms depend on session settings (interval, ranges of timestamps, geometric types). They are
 * created with these settings instead.
 */
typedef struct Style
{
	int date_style;
	int date_order;
	int interval_style;
	int float_digits;
	int bytea_output;
	bool array_nulls;
	pg_tz *zone; /* NULL: that of the session stays */
} Style;

static pg_noinline Style
swap_style(Style new)
{
	Style old = {DateStyle,	   DateOrder,	IntervalStyle,	 extra_float_digits,
				 bytea_output, Array_nulls, session_timezone};

	DateStyle = new.date_style;
	DateOrder = new.date_order;
	IntervalStyle = new.interval_style;
	extra_float_digits = new.float_digits;
	bytea_output = new.bytea_output;
	Array_nulls = new.array_nulls;
	if (new.zone != NULL)
		session_timezone = new.zone;
	return old;
}

static const Style stable_style = {USE_ISO_DATES,	 DATEORDER_YMD, INTSTYLE_POSTGRES, 3,
								   BYTEA_OUTPUT_HEX, true};

/* The input functions refuse it. Only a zone in POSIX notation can have one, and its rules are the same in each year. */
static bool
has_unreadable_offset(const pg_tz *zone)
{
	static const pg_tz *readable = NULL;

	for (pg_time_t day = 0; zone != readable && day < SECS_PER_YEAR; day += SECS_PER_DAY)
		if (labs(pg_localtime(&day, zone)->tm_gmtoff) > MAX_TZDISP_HOUR * SECS_PER_HOUR)
			return true;
	readable = zone;
	return false;
}

char *
kluster_stable_output(FmgrInfo *output, Datum value)
{
	Style caller = swap_style(stable_style);
	char *text = NULL;

	PG_TRY();
	{
		if (has_unreadable_offset(session_timezone))
			session_timezone = pg_tzset("GMT");
		text = OutputFunctionCall(output, value);
	}
	PG_FINALLY();
	{
		swap_style(caller);
	}
	PG_END_TRY();
	return text;
}

static Datum
read_text(KlusterCodec *codec, char *text)
{
	KlusterElevation owner;
	Datum value;

	if (!OidIsValid(codec->checked_as))
		return InputFunctionCall(&codec->input, text, codec->io_param, codec->mapped.typmod);
	if (type_is_range(codec->mapped.type) || type_is_multirange(codec->mapped.type))
		return kluster_read_range(codec->mapped.type, text);
	owner = kluster_act_as(codec->checked_as);
	value = InputFunctionCall(&codec->input, text, codec->io_param, codec->mapped.typmod);
	kluster_end_elevation(&owner);
	return value;
}

Datum
kluster_stable_input(KlusterCodec *codec, char *text)
{
	Style caller = swap_style(stable_style);
	Datum value = (Datum) 0;

	PG_TRY();
	{
		value = read_text(codec, text);
	}
	PG_FINALLY();
	{
		swap_style(caller);
	}
	PG_END_TRY();
	return value;
}

static void
refuse_value(KlusterCodec *codec, Datum value, const char *reason, const char *advice)
{
	ereport(ERROR, (errcode(codec->mapped.form == KLUSTER_FLOAT || codec->mapped.form == KLUSTER_DECIMAL
								? ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE
								: ERRCODE_DATETIME_VALUE_OUT_OF_RANGE),
					errmsg("shards cannot store %s %s", format_type_be(codec->mapped.type),
						   OutputFunctionCall(&codec->output, value)),
					errdetail("%s", reason), errhint("%s", advice)));
}

/* Values that cannot be stored are compared as a moment between the infinite ones and all others. */
#define ABOVE_ALL_MOMENTS "9999-12-31 23:59:59.999998"
#define BELOW_ALL_MOMENTS "0000-12-31 00:00:00.000000"
#define LAST_FRACTION 999998

/* So many digits are always a bigint. */
#define SHORT_INTEGER 18

/* Divides a time into its fields; false if MySQL cannot store it. */
static bool
break_down(KlusterForm form, Datum value, struct pg_tm *fields, fsec_t *fraction)
{
	memset(fields, 0, sizeof(*fields));
	*fraction = 0;
	if (form == KLUSTER_DATE)
	{
		DateADT date = DatumGetDateADT(value);

		if (DATE_NOT_FINITE(date))
			return false;
		j2date(date + POSTGRES_EPOCH_JDATE, &fields->tm_year, &fields->tm_mon, &fields->tm_mday);
	}
	else
	{
		Timestamp timestamp = DatumGetTimestamp(value);

		if (TIMESTAMP_NOT_FINITE(timestamp) ||
			timestamp2tm(timestamp, NULL, fields, fraction, NULL, NULL) != 0)
			return false;
	}
	if (fields->tm_year == 9999 && fields->tm_mon == 12 && fields->tm_mday == 31 && fields->tm_hour == 23 &&
		fields->tm_min == 59 && fields->tm_sec == 59 && *fraction >= LAST_FRACTION)
		return false;
	return fields->tm_year >= 1 && fields->tm_year <= 9999;
}

static bool
is_finite_decimal(Datum value)
{
	return !numeric_is_nan(DatumGetNumeric(value)) && !numeric_is_inf(DatumGetNumeric(value));
}

static double
float_of(const KlusterCodec *codec, Datum value)
{
	return codec->mapped.type == FLOAT4OID ? (double) DatumGetFloat4(value) : DatumGetFloat8(value);
}

static bool
is_sentinel(double number)
{
	return isfinite(number) && !isfinite(kluster_float_stored_as(number));
}

int64
kluster_integer(Oid type, Datum value)
{
	switch (type)
	{
		case OIDOID:
			return DatumGetObjectId(value);
		case INT8OID:
		case MONEYOID:
			return DatumGetInt64(value);
		case INT2OID:
			return DatumGetInt16(value);
		default:
			return DatumGetInt32(value);
	}
}

static void
append_integer(StringInfo out, Oid type, Datum value)
{
	char digits[MAXINT8LEN + 1];

	appendBinaryStringInfo(out, digits, pg_lltoa(kluster_integer(type, value), digits));
}

/* The exponent makes MySQL treat the number as a double and not as a decimal. */
static void
append_float(StringInfo out, double number)
{
	char digits[DOUBLE_SHORTEST_DECIMAL_LEN];
	int length = double_to_shortest_decimal_buf(number, digits);

	appendBinaryStringInfo(out, digits, length);
	if (memchr(digits, 'e', length) == NULL)
		appendStringInfoString(out, "e0");
}

/* The moment for infinity or -infinity; NULL for other values. */
static const char *
infinite_moment(KlusterForm form, Datum value)
{
	if (form == KLUSTER_DATE)
		return DATE_IS_NOEND(DatumGetDateADT(value))	 ? KLUSTER_INFINITE_FUTURE
			   : DATE_IS_NOBEGIN(DatumGetDateADT(value)) ? KLUSTER_INFINITE_PAST
														 : NULL;
	if (!TIMESTAMP_NOT_FINITE(DatumGetTimestamp(value)))
		return NULL;
	return TIMESTAMP_IS_NOEND(DatumGetTimestamp(value)) ? KLUSTER_INFINITE_FUTURE : KLUSTER_INFINITE_PAST;
}

bool
kluster_is_stored_moment(KlusterForm form, Datum value)
{
	struct pg_tm fields;
	fsec_t fraction;

	return infinite_moment(form, value) != NULL || break_down(form, value, &fields, &fraction);
}

void
kluster_require_room(KlusterCodec *codec, Datum value)
{
	if (codec->lacks_room &&
		(codec->mapped.form == KLUSTER_DECIMAL ? !is_finite_decimal(value)
											   : infinite_moment(codec->mapped.form, value) != NULL))
		refuse_value(
			codec, value,
			"The column has no room for it. It was created before extension 1.9 or with kluster.special_values = off, or is in a key of 3072 bytes.",
			psprintf("ALTER TABLE ... ALTER column TYPE %s USING coalesce(column) makes room.",
					 format_type_with_typemod(codec->mapped.type, codec->mapped.typmod)));
}

bool (*kluster_has_nodes_before)(int minor);

/* Floats need no room, but all readers must know their sentinels. */
static void
check_float(KlusterCodec *codec, Datum value)
{
	static bool all_know = false;

	if (is_sentinel(float_of(codec, value)))
		refuse_value(codec, value, "They store NaN or an infinity as this number.", "Round the number.");
	if (isfinite(float_of(codec, value)))
		return;
	if (codec->lacks_room)
		refuse_value(codec, value, "The MySQL table belongs to another program.", "Use NULL.");
	all_know = all_know || !kluster_has_nodes_before(9);
	if (!all_know)
		refuse_value(codec, value, "A compute node has an extension before 1.9.",
					 "Restart it with the new version.");
}

static void
append_decimal(StringInfo out, KlusterCodec *codec, Datum value)
{
	kluster_require_room(codec, value);
	if (is_finite_decimal(value))
		appendStringInfoString(out, DatumGetCString(DirectFunctionCall1(numeric_out, value)));
	else if (codec->nan_digits > 0 && numeric_is_nan(DatumGetNumeric(value)))
		appendStringInfoString(out, kluster_nan_text(codec->nan_digits));
	else
		refuse_value(codec, value, "The column needs all 65 digits of MySQL for other values.",
					 "Give it another precision, or none.");
}

static void
append_moment(StringInfo out, KlusterCodec *codec, Datum value)
{
	const char *infinite = infinite_moment(codec->mapped.form, value);
	struct pg_tm fields;
	fsec_t fraction;

	if (infinite != NULL)
	{
		kluster_require_room(codec, value);
		appendStringInfo(out, "TIMESTAMP'%s'", infinite);
		return;
	}
	if (!break_down(codec->mapped.form, value, &fields, &fraction))
		refuse_value(codec, value,
					 "MySQL stores only times from 0001-01-01 until before 9999-12-31 23:59:59.999998.",
					 "Use infinity or -infinity.");
	if (codec->mapped.form == KLUSTER_DATE)
		appendStringInfo(out, "DATE'%04d-%02d-%02d'", fields.tm_year, fields.tm_mon, fields.tm_mday);
	else
		appendStringInfo(out, "TIMESTAMP'%04d-%02d-%02d %02d:%02d:%02d.%06d'", fields.tm_year, fields.tm_mon,
						 fields.tm_mday, fields.tm_hour, fields.tm_min, fields.tm_sec, (int) fraction);
}

static void
append_time(StringInfo out, TimeADT time)
{
	int64 seconds = time / USECS_PER_SEC;

	appendStringInfo(out, "TIME'%02d:%02d:%02d.%06d'", (int) (seconds / 3600), (int) (seconds / 60 % 60),
					 (int) (seconds % 60), (int) (time % USECS_PER_SEC));
}

static void
append_text(StringInfo out, const KlusterCodec *codec, Datum value,
			void (*append)(StringInfo out, const KlusterString *string))
{
	struct varlena *text = PG_DETOAST_DATUM_PACKED(value);
	KlusterString string = {VARDATA_ANY(text), VARSIZE_ANY_EXHDR(text), codec->mapped.form == KLUSTER_BYTES,
							codec->longest};

	while (codec->mapped.form == KLUSTER_PADDED && string.length > 0 &&
		   string.bytes[string.length - 1] == ' ')
		string.length--;
	append(out, &string);
	if ((Pointer) text != DatumGetPointer(value))
		pfree(text);
}

void
kluster_append_overflow(StringInfo out, KlusterCodec *codec, Datum value)
{
	if (!kluster_is_string(codec->mapped.form) || codec->mapped.type == NAMEOID)
		appendStringInfoString(out, "NULL");
	else
		append_text(out, codec, value, kluster_append_overflowing);
}

static void
append_output(StringInfo out, char *text)
{
	kluster_append_literal(out, text, strlen(text));
	pfree(text);
}

/* A type of an extension may round its numbers, as seg does. Those of varying length are trusted, because reading them back is slow. */
static void
require_exact_text(KlusterCodec *codec, Datum value, char *text)
{
	TypeCacheEntry *type = lookup_type_cache(codec->mapped.type, TYPECACHE_EQ_OPR_FINFO);

	if (type->typlen > 0 && OidIsValid(type->eq_opr) &&
		!DatumGetBool(FunctionCall2Coll(&type->eq_opr_finfo, type->typcollation, value,
										kluster_stable_input(codec, text))))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("shards cannot store this value of type %s", format_type_be(codec->mapped.type)),
				 errdetail("They store its text \"%s\", which stands for another value.", text),
				 errhint("Cast the value to text and back to round it.")));
}

/* Functions make some values whose text PostgreSQL refuses, such as a negative radius. Their rows could never be read. */
static char *
readable_output(KlusterCodec *codec, Datum value)
{
	char *text = kluster_stable_output(&codec->output, value);
	Oid type = codec->mapped.type;

	if (type == CIRCLEOID || type == JSONPATHOID || type == TIMETZOID ||
		(type == INTERVALOID && DatumGetIntervalP(value)->time == PG_INT64_MIN))
		(void) kluster_stable_input(codec, text);
	else if (type >= FirstNormalObjectId && codec->mapped.form == KLUSTER_OPAQUE)
		require_exact_text(codec, value, text);
	return text;
}

char *
kluster_inner_text(KlusterCodec *codec, Datum value)
{
	const char *stored =
		codec->mapped.form == KLUSTER_LABEL ? kluster_stored_label(DatumGetObjectId(value)) : NULL;

	if (stored != NULL)
		return pstrdup(stored);
	if (codec->mapped.form == KLUSTER_MONEY)
		return psprintf(INT64_FORMAT, DatumGetInt64(value));
	if (codec->mapped.form == KLUSTER_ARRAY)
		return kluster_array_text(codec, value);
	if (codec->row != NULL)
		return kluster_row_text(codec->row, value);
	if (codec->mapped.type == TSQUERYOID)
		return kluster_query_tree_text(codec, value);
	return readable_output(codec, value);
}

Datum
kluster_read_inner(KlusterCodec *codec, char *text)
{
	Oid label =
		codec->mapped.form == KLUSTER_LABEL ? kluster_value_stored_as(codec->mapped.type, text) : InvalidOid;

	if (OidIsValid(label))
		return ObjectIdGetDatum(label);
	if (codec->mapped.form == KLUSTER_MONEY)
		return Int64GetDatum(pg_strtoint64(text));
	if (codec->mapped.form == KLUSTER_ARRAY)
		return kluster_read_array(codec, text, strlen(text));
	if (codec->row != NULL)
		return kluster_read_row(codec->row, text);
	return kluster_stable_input(codec, text);
}

void
kluster_append_value(StringInfo out, KlusterCodec *codec, Datum value)
{
	switch (codec->mapped.form)
	{
		case KLUSTER_BOOLEAN:
			appendStringInfoChar(out, DatumGetBool(value) ? '1' : '0');
			return;
		case KLUSTER_INTEGER:
		case KLUSTER_MONEY:
			append_integer(out, codec->mapped.type, value);
			return;
		case KLUSTER_FLOAT:
			check_float(codec, value);
			append_float(out, kluster_stored_float(float_of(codec, value)));
			return;
		case KLUSTER_DECIMAL:
			append_decimal(out, codec, value);
			return;
		case KLUSTER_TEXT:
			if (codec->mapped.type == NAMEOID)
				append_output(out, OutputFunctionCall(&codec->output, value));
			else
				append_text(out, codec, value, kluster_append_fitting);
			return;
		case KLUSTER_PADDED:
		case KLUSTER_BYTES:
			append_text(out, codec, value, kluster_append_fitting);
			return;
		case KLUSTER_LABEL:
			append_output(out, kluster_inner_text(codec, value));
			return;
		case KLUSTER_UUID:
			kluster_append_bytes(out, (char *) DatumGetUUIDP(value)->data, UUID_LEN);
			return;
		case KLUSTER_DATE:
		case KLUSTER_TIMESTAMP:
		case KLUSTER_TIMESTAMPTZ:
			append_moment(out, codec, value);
			return;
		case KLUSTER_TIME:
			append_time(out, DatumGetTimeADT(value));
			return;
		case KLUSTER_ARRAY:
		case KLUSTER_OPAQUE:
			append_output(out, kluster_inner_text(codec, value));
			return;
	}
}

KlusterCodec *
kluster_comparand_codec(Oid type, int32 typmod)
{
	KlusterCodec *codec = kluster_codec(type, typmod);

	if (codec->mapped.type == NUMERICOID)
		codec->mapped.form = KLUSTER_DECIMAL;
	else if (codec->mapped.type == BPCHAROID)
		codec->mapped.form = KLUSTER_PADDED;
	return codec;
}

/* Does the number fit into MySQL's decimal, before and after the point? */
static bool
is_short_number(Datum value)
{
	char *text = DatumGetCString(DirectFunctionCall1(numeric_out, value));
	char *point = strchr(text, '.');
	bool is_short = strlen(text) <= 60 && (point == NULL || strlen(point + 1) <= 30);

	pfree(text);
	return is_short;
}

bool
kluster_is_comparand(KlusterCodec *codec, Datum value)
{
	switch (codec->mapped.form)
	{
		case KLUSTER_FLOAT:
			return !is_sentinel(float_of(codec, value));
		case KLUSTER_DECIMAL:
			return !is_finite_decimal(value) || is_short_number(value);
		case KLUSTER_ARRAY:
		case KLUSTER_OPAQUE:
			return false;
		default:
			return true;
	}
}

/* Is the value less than all stored ones? NaN is greater than all other numbers. */
static bool
is_below_all(KlusterCodec *codec, Datum value)
{
	switch (codec->mapped.form)
	{
		case KLUSTER_DECIMAL:
			return DatumGetBool(
				DirectFunctionCall2(numeric_lt, value, DirectFunctionCall1(int8_numeric, Int64GetDatum(0))));
		case KLUSTER_DATE:
			return DatumGetDateADT(value) < 0;
		default:
			return DatumGetTimestamp(value) < 0;
	}
}

/*
 * For a finite number that is too long for kluster_is_comparand(). No number on a shard has more than 30 digits after the point, so any
 * digit can stand for all later ones. False if MySQL has no such literal either.
 */
static bool
append_long_number(StringInfo out, Datum value)
{
	const char *text = DatumGetCString(DirectFunctionCall1(numeric_out, value));
	int point = (int) strcspn(text, ".");
	int digits = point - (text[0] == '-');
	int end = (int) strlen(text);
	int kept;

	while (end > point && (text[end - 1] == '0' || text[end - 1] == '.'))
		end--;
	kept = Min(end, point + 1 + KLUSTER_DECIMAL_SCALE);
	if (digits > KLUSTER_DECIMAL_PRECISION)
		appendStringInfoString(out, text[0] == '-' ? "-1e300" : "1e300");
	else if (digits + Max(kept - point - 1, 0) + (kept < end) > KLUSTER_DECIMAL_PRECISION)
		return false;
	else
		appendStringInfo(out, "%.*s%s", kept, text, kept < end ? "5" : "");
	return true;
}

/* Beside a term that can be NaN. False for a number that is as short as its other values. */
static bool
append_beside_nan(StringInfo out, KlusterCodec *codec, Datum value)
{
	const char *text = DatumGetCString(DirectFunctionCall1(numeric_out, value));
	bool is_negative = text[0] == '-';

	if (numeric_is_nan(DatumGetNumeric(value)))
		appendStringInfoString(out, kluster_nan_text(codec->nan_digits));
	else if (is_finite_decimal(value) &&
			 ((int) strcspn(text + is_negative, ".") < codec->nan_digits ||
			  ((int) strcspn(text + is_negative, ".") == codec->nan_digits && text[is_negative] < '5')))
		return false;
	else
		appendStringInfo(out, "%s%s", is_negative ? "-" : "", kluster_round_number('5', codec->nan_digits));
	return true;
}

void
kluster_append_comparand(StringInfo out, KlusterCodec *codec, Datum value)
{
	const char *moment;
	struct pg_tm fields;
	fsec_t fraction;

	if (codec->nan_digits > 0 && append_beside_nan(out, codec, value))
		return;
	if (!kluster_is_comparand(codec, value))
	{
		if (codec->mapped.form == KLUSTER_DECIMAL && append_long_number(out, value))
			return;
		ereport(ERROR, (errcode(ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE),
						errmsg("shards cannot compare with %s %s", format_type_be(codec->mapped.type),
							   OutputFunctionCall(&codec->output, value))));
	}
	switch (codec->mapped.form)
	{
		case KLUSTER_FLOAT:
			append_float(out, kluster_stored_float(float_of(codec, value)));
			return;
		case KLUSTER_DECIMAL:
			if (is_finite_decimal(value))
				break;
			appendStringInfoString(out, is_below_all(codec, value) ? "-1e300" : "1e300");
			return;
		case KLUSTER_DATE:
		case KLUSTER_TIMESTAMP:
		case KLUSTER_TIMESTAMPTZ:
			if (break_down(codec->mapped.form, value, &fields, &fraction))
				break;
			moment = infinite_moment(codec->mapped.form, value);
			if (moment == NULL)
				moment = is_below_all(codec, value) ? BELOW_ALL_MOMENTS : ABOVE_ALL_MOMENTS;
			appendStringInfo(out, "TIMESTAMP'%s'", moment);
			return;
		default:
			break;
	}
	kluster_append_value(out, codec, value);
}

static int
digits_of(const char **at)
{
	int number = 0;

	while (**at >= '0' && **at <= '9')
		number = number * 10 + (*(*at)++ - '0');
	if (**at != '\0')
		(*at)++;
	return number;
}

/* Microseconds after the point. MySQL prints as many digits as the column has. */
static int
fraction_of(const char *at)
{
	int fraction = 0;

	for (int digit = 0; digit < 6; digit++)
		fraction = fraction * 10 + (*at >= '0' && *at <= '9' ? *at++ - '0' : 0);
	return fraction;
}

/* A computed date or timestamp can come as PostgreSQL's own number (read/expressions/term.h). */
static bool
is_counted(const char *text, unsigned long length)
{
	return length < strlen("0001-01-01") || text[strlen("0001")] != '-';
}

static int
two_digits(const char *text)
{
	return (text[0] - '0') * 10 + (text[1] - '0');
}

/* The text begins with YYYY-MM-DD. */
static Datum
read_date(const char *text)
{
	if (text[0] == '9' && strcmp(text, KLUSTER_INFINITE_FUTURE) == 0)
		return DateADTGetDatum(DATEVAL_NOEND);
	if (text[0] == '0' && strcmp(text, KLUSTER_INFINITE_PAST) == 0)
		return DateADTGetDatum(DATEVAL_NOBEGIN);
	return DateADTGetDatum(
		date2j(two_digits(text) * 100 + two_digits(text + 2), two_digits(text + 5), two_digits(text + 8)) -
		POSTGRES_EPOCH_JDATE);
}

/* Reads hours to microseconds as a single number. */
static int64
read_clock(const char **text)
{
	int64 seconds = (int64) digits_of(text) * 3600;

	seconds += digits_of(text) * 60;
	seconds += digits_of(text);
	return seconds * USECS_PER_SEC + fraction_of(*text);
}

static Datum
read_moment(const char *text)
{
	int64 days;
	int year;
	int month;

	if (text[0] == '9' && strcmp(text, KLUSTER_INFINITE_FUTURE) == 0)
		return TimestampGetDatum(DT_NOEND);
	if (text[0] == '0' && strcmp(text, KLUSTER_INFINITE_PAST) == 0)
		return TimestampGetDatum(DT_NOBEGIN);
	year = digits_of(&text);
	month = digits_of(&text);

	days = date2j(year, month, digits_of(&text)) - POSTGRES_EPOCH_JDATE;
	return TimestampGetDatum(days * USECS_PER_DAY + read_clock(&text));
}

/* False unless the text is a number that cannot overflow. */
static bool
read_short_integer(const char *text, unsigned long length, int64 *number)
{
	bool is_negative = text[0] == '-';
	int64 value = 0;

	if (length <= is_negative || length > SHORT_INTEGER)
		return false;
	for (unsigned long i = is_negative; i < length; i++)
	{
		if (text[i] < '0' || text[i] > '9')
			return false;
		value = value * 10 + (text[i] - '0');
	}
	*number = is_negative ? -value : value;
	return true;
}

static Datum
read_integer(Oid type, char *text, unsigned long length)
{
	int64 number;

	if (read_short_integer(text, length, &number))
	{
		if (type == INT8OID)
			return Int64GetDatum(number);
		if (type == INT4OID && number == (int32) number)
			return Int32GetDatum((int32) number);
	}
	switch (type)
	{
		case INT2OID:
			return Int16GetDatum(pg_strtoint16(text));
		case INT4OID:
			return Int32GetDatum(pg_strtoint32(text));
		case INT8OID:
		case MONEYOID:
			return Int64GetDatum(pg_strtoint64(text));
		default:
			return ObjectIdGetDatum((Oid) strtoul(text, NULL, 10));
	}
}

static Datum
read_padded(KlusterCodec *codec, char *text, unsigned long length)
{
	int blanks = codec->mapped.typmod - VARHDRSZ;
	struct varlena *padded;

	/* In UTF-8, only the first byte of a character is not 10xxxxxx. */
	for (unsigned long i = 0; i < length; i++)
		blanks -= (text[i] & 0xc0) != 0x80;
	if (blanks < 0)
		return read_text(codec, text);
	padded = palloc(VARHDRSZ + length + blanks);
	SET_VARSIZE(padded, VARHDRSZ + length + blanks);
	memcpy(VARDATA(padded), text, length);
	memset(VARDATA(padded) + length, ' ', blanks);
	return PointerGetDatum(padded);
}

static Datum
read_float(KlusterCodec *codec, char *text, unsigned long length)
{
	bool is_huge = length > strlen("308") && strcmp(text + length - strlen("308"), "308") == 0;
	double number = is_huge ? kluster_float_stored_as(strtod(text, NULL)) : 0;

	if (isfinite(number))
		return read_text(codec, text);
	return codec->mapped.type == FLOAT4OID ? Float4GetDatum((float4) number) : Float8GetDatum(number);
}

static Datum
read_uuid(const char *bytes, unsigned long length)
{
	pg_uuid_t *uuid = palloc0(sizeof(pg_uuid_t));

	memcpy(uuid->data, bytes, Min(length, UUID_LEN));
	return UUIDPGetDatum(uuid);
}

Datum
kluster_read_value(KlusterCodec *codec, char *text, unsigned long length)
{
	const char *at = text;

	if (codec->infinity != NULL &&
		strncmp(text + (text[0] == '-'), codec->infinity, strlen(codec->infinity)) == 0)
		return read_text(codec, text[0] == '-' ? "-Infinity" : "Infinity");
	switch (codec->mapped.form)
	{
		case KLUSTER_BOOLEAN:
			return BoolGetDatum(text[0] != '0');
		case KLUSTER_INTEGER:
		case KLUSTER_MONEY:
			return read_integer(codec->mapped.type, text, length);
		case KLUSTER_TEXT:
			if (codec->mapped.type == NAMEOID)
				break;
			return PointerGetDatum(cstring_to_text_with_len(text, (int) length));
		case KLUSTER_BYTES:
			return PointerGetDatum(cstring_to_text_with_len(text, (int) length));
		case KLUSTER_UUID:
			return read_uuid(text, length);
		case KLUSTER_DATE:
			return is_counted(text, length) ? DateADTGetDatum(pg_strtoint32(text)) : read_date(text);
		case KLUSTER_TIME:
			return TimeADTGetDatum(read_clock(&at));
		case KLUSTER_TIMESTAMP:
		case KLUSTER_TIMESTAMPTZ:
			return is_counted(text, length) ? TimestampGetDatum(pg_strtoint64(text)) : read_moment(text);
		case KLUSTER_ARRAY:
			return kluster_read_array(codec, text, length);
		case KLUSTER_OPAQUE:
			return codec->row != NULL ? kluster_read_row(codec->row, text)
									  : kluster_stable_input(codec, text);
		case KLUSTER_LABEL:
			if (OidIsValid(kluster_value_stored_as(codec->mapped.type, text)))
				return ObjectIdGetDatum(kluster_value_stored_as(codec->mapped.type, text));
			break;
		case KLUSTER_DECIMAL:
			return kluster_read_decimal(kluster_is_nan_text(text, codec->nan_digits) ? "NaN" : text,
										codec->mapped.typmod);
		case KLUSTER_PADDED:
			return read_padded(codec, text, length);
		case KLUSTER_FLOAT:
			return read_float(codec, text, length);
	}
	return read_text(codec, text);
}
