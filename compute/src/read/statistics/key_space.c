/*
 * key_space.c: places in a primary key (see key_space.h).
 */
#include "postgres.h"

#include <math.h>

#include "common/pg_prng.h"
#include "mb/pg_wchar.h"
#include "utils/datetime.h"

#include "base/quote.h"
#include "read/deparse.h"
#include "read/statistics/key_space.h"
#include "remote/statements/metadata.h"
#include "table/mirrors.h"

/* A random string differs from its bounds in this many symbols; later ones do not decide which row is next. */
#define RANDOM_SYMBOLS 12
#define RANDOM_ATTEMPTS 8

#define FIRST_SURROGATE 0xD800
#define AFTER_SURROGATES 0xE000

typedef enum Kind
{
	WHOLE,
	FRACTION,
	CALENDAR_DAY,
	MOMENT, /* in µs, like the next one */
	TIME_OF_DAY,
	CHARACTERS,
	BYTES
} Kind;

static const struct
{
	const char *type;
	Kind kind;
} kinds[] = {{"tinyint", WHOLE},	  {"smallint", WHOLE},	 {"mediumint", WHOLE},	{"int", WHOLE},
			 {"bigint", WHOLE},		  {"decimal", FRACTION}, {"double", FRACTION},	{"date", CALENDAR_DAY},
			 {"datetime", MOMENT},	  {"timestamp", MOMENT}, {"time", TIME_OF_DAY}, {"char", CHARACTERS},
			 {"varchar", CHARACTERS}, {"binary", BYTES},	 {"varbinary", BYTES}};

typedef struct KlusterKeyPart
{
	char *name;
	Kind kind;
	List *alphabet; /* ascending symbols */
} KlusterKeyPart;

/* The type itself has an alignment of 16 bytes, which palloc() does not give. PostgreSQL declares int128 in the same way. */
typedef long double StoredNumber pg_attribute_aligned(MAXIMUM_ALIGNOF);

/* A string has the number 0, and a number has no symbols. */
typedef struct Value
{
	StoredNumber number;
	int length;
	int *symbols;
	char *literal;
} Value;

struct KlusterKeyPlace
{
	int count;
	Value values[FLEXIBLE_ARRAY_MEMBER];
};

StaticAssertDecl(__alignof__(KlusterKeyPlace) <= MAXIMUM_ALIGNOF, "palloc() must align places");

static bool
is_string(Kind kind)
{
	return kind == CHARACTERS || kind == BYTES;
}

/* `column`: its name, its type, and whether the key has all of it in the order of its bytes. */
static bool
read_part(KlusterKeyPart *part, char **column)
{
	StringInfoData name;

	initStringInfo(&name);
	kluster_append_identifier(&name, column[0]);
	for (size_t i = 0; i < lengthof(kinds); i++)
		if (strcmp(kinds[i].type, column[1]) == 0)
		{
			*part = (KlusterKeyPart){name.data, kinds[i].kind, NIL};
			return kluster_number_of(column[2]) == 1;
		}
	return false;
}

static List *
key_columns(const KlusterTable *table, uint32 shard)
{
	char *is_table = psprintf("TABLE_SCHEMA = %s AND TABLE_NAME = %s", kluster_literal(table->database),
							  kluster_literal(table->table));

	return kluster_rows(
		kluster_connection(shard, KLUSTER_READ),
		psprintf(
			"SELECT COLUMN_NAME, DATA_TYPE, is_whole AND IFNULL(RIGHT(COLLATION_NAME, 4) = '_bin', 1)"
			" FROM (SELECT COLUMN_NAME, SEQ_IN_INDEX, SUB_PART IS NULL AS is_whole FROM information_schema.STATISTICS"
			" WHERE %s AND INDEX_NAME = 'PRIMARY') AS k"
			" JOIN (SELECT COLUMN_NAME, DATA_TYPE, COLLATION_NAME FROM information_schema.COLUMNS WHERE %s) AS c"
			" USING (COLUMN_NAME) ORDER BY SEQ_IN_INDEX",
			is_table, is_table));
}

KlusterKeySpace *
kluster_key_space(const KlusterTable *table)
{
	KlusterKeySpace *space = palloc0(sizeof(KlusterKeySpace));
	StringInfoData source;
	List *columns;

	space->shard = kluster_reading_shard(table->shard);
	columns = key_columns(table, space->shard);
	space->count = list_length(columns);
	space->parts = palloc(sizeof(KlusterKeyPart) * (space->count + 1));
	for (int i = 0; i < space->count; i++)
	{
		if (!read_part(&space->parts[i], list_nth(columns, i)))
			return NULL;
		space->names = i == 0 ? space->parts[i].name : psprintf("%s, %s", space->names, space->parts[i].name);
		space->names_descending =
			i == 0 ? psprintf("%s DESC", space->parts[i].name)
				   : psprintf("%s, %s DESC", space->names_descending, space->parts[i].name);
	}
	initStringInfo(&source);
	kluster_append_table(&source, table);
	appendStringInfoString(&source, " FORCE INDEX (PRIMARY)");
	space->source = source.data;
	return columns == NIL ? NULL : space;
}

static long double
number_of(Kind kind, const char *text)
{
	int year = 1, month = 1, day = 1, hour = 0, minute = 0;
	double second = 0;
	long double time;

	if (kind == WHOLE || kind == FRACTION)
		return strtold(text, NULL);
	if (kind == TIME_OF_DAY)
		(void) sscanf(text, "%d:%d:%lf", &hour, &minute, &second);
	else
		(void) sscanf(text, "%d-%d-%d %d:%d:%lf", &year, &month, &day, &hour, &minute, &second);
	if (kind == CALENDAR_DAY)
		return date2j(year, month, day);
	time = (hour * MINS_PER_HOUR + minute) * USECS_PER_MINUTE + llround(second * USECS_PER_SEC);
	return kind == TIME_OF_DAY ? time : time + (long double) date2j(year, month, day) * USECS_PER_DAY;
}

static char *
day_text(int64 number)
{
	int year, month, day;

	j2date((int) number, &year, &month, &day);
	return psprintf("%04d-%02d-%02d", year, month, day);
}

static char *
time_text(int64 time)
{
	return psprintf("%02d:%02d:%02d.%06d", (int) (time / USECS_PER_HOUR),
					(int) (time / USECS_PER_MINUTE % MINS_PER_HOUR),
					(int) (time / USECS_PER_SEC % SECS_PER_MINUTE), (int) (time % USECS_PER_SEC));
}

/* Rounds up, so the value stays above a row that the number is above. */
static Value
number_value(Kind kind, long double number)
{
	Value value = {.number = kind == FRACTION ? (double) number : ceill(number)};

	if (kind == FRACTION)
		value.literal = psprintf("%.17e", (double) value.number);
	else if (kind == WHOLE)
		value.literal = value.number < 0 ? psprintf(INT64_FORMAT, (int64) value.number)
										 : psprintf(UINT64_FORMAT, (uint64) value.number);
	else if (kind == CALENDAR_DAY)
		value.literal = kluster_literal(day_text((int64) value.number));
	else if (kind == TIME_OF_DAY)
		value.literal = kluster_literal(time_text(Max(0, (int64) value.number)));
	else
		value.literal = kluster_literal(psprintf("%s %s", day_text((int64) value.number / USECS_PER_DAY),
												 time_text((int64) value.number % USECS_PER_DAY)));
	return value;
}

static Value
string_value(Kind kind, int *symbols, int length)
{
	unsigned char *bytes = palloc(length * MAX_MULTIBYTE_CHAR_LEN + 1);
	StringInfoData literal;
	int size = 0;

	for (int i = 0; i < length; i++)
		if (kind == BYTES)
			bytes[size++] = (unsigned char) symbols[i];
		else
			size += pg_utf_mblen(unicode_to_utf8((pg_wchar) symbols[i], bytes + size));
	initStringInfo(&literal);
	if (kind == BYTES)
		kluster_append_bytes(&literal, (char *) bytes, size);
	else
		kluster_append_literal(&literal, (char *) bytes, size);
	pfree(bytes);
	return (Value){.length = length, .symbols = symbols, .literal = repalloc(literal.data, literal.len + 1)};
}

static Value
read_value(Kind kind, const char *text, unsigned long size)
{
	const unsigned char *end = (const unsigned char *) text + size;
	int *symbols;
	int length = 0;

	if (!is_string(kind))
		return (Value){.number = number_of(kind, text),
					   .literal = kind == WHOLE || kind == FRACTION ? pstrdup(text) : kluster_literal(text)};
	symbols = palloc(sizeof(int) * (size + 1));
	for (const unsigned char *at = (const unsigned char *) text; at < end;
		 at += kind == BYTES ? 1 : pg_utf_mblen(at))
		symbols[length++] = kind == BYTES ? *at : (int) utf8_to_unicode(at);
	return string_value(kind, symbols, length);
}

/* With the first values of another place. */
static KlusterKeyPlace *
new_place(int count, const KlusterKeyPlace *other, int shared)
{
	KlusterKeyPlace *place = palloc(offsetof(KlusterKeyPlace, values) + sizeof(Value) * count);

	place->count = count;
	for (int i = 0; i < shared; i++)
		place->values[i] = other->values[i];
	return place;
}

KlusterKeyPlace *
kluster_place_of_row(const KlusterKeySpace *space, char **values, unsigned long *lengths)
{
	KlusterKeyPlace *place = new_place(space->count, NULL, 0);

	for (int i = 0; i < space->count; i++)
		place->values[i] = read_value(space->parts[i].kind, values[i], lengths[i]);
	return place;
}

/* The number of smaller symbols. */
static int
rank_of(const List *alphabet, int symbol)
{
	int low = 0;

	for (int high = list_length(alphabet); low < high;)
		if (list_nth_int(alphabet, (low + high) / 2) < symbol)
			low = (low + high) / 2 + 1;
		else
			high = (low + high) / 2;
	return low;
}

void
kluster_learn_symbols(KlusterKeySpace *space, const KlusterKeyPlace *row)
{
	for (int i = 0; i < row->count; i++)
		for (int at = 0; at < row->values[i].length; at++)
		{
			List *alphabet = space->parts[i].alphabet;
			int symbol = row->values[i].symbols[at];
			int rank = rank_of(alphabet, symbol);

			if (rank == list_length(alphabet) || list_nth_int(alphabet, rank) != symbol)
				space->parts[i].alphabet = list_insert_nth_int(alphabet, rank, symbol);
		}
}

/* -1 after the end. */
static int
symbol_at(const Value *value, int at)
{
	return at < value->length ? value->symbols[at] : -1;
}

static int
equal_symbols(const Value *one, const Value *other)
{
	int count = 0;

	while (count < one->length && one->symbols[count] == symbol_at(other, count))
		count++;
	return count;
}

static int
compare_values(const Value *one, const Value *other)
{
	int at = equal_symbols(one, other);

	if (one->number != other->number)
		return one->number < other->number ? -1 : 1;
	return symbol_at(one, at) - symbol_at(other, at);
}

static int
equal_values(const KlusterKeyPlace *one, const KlusterKeyPlace *other)
{
	int count = 0;

	while (count < Min(one->count, other->count) &&
		   compare_values(&one->values[count], &other->values[count]) == 0)
		count++;
	return count;
}

int
kluster_compare_places(const KlusterKeyPlace *one, const KlusterKeyPlace *other)
{
	int at = equal_values(one, other);

	return at < Min(one->count, other->count) ? compare_values(&one->values[at], &other->values[at])
											  : one->count - other->count;
}

/* Strings are divided by the first symbol in which they differ. */
static Value
value_between(Kind kind, const Value *low, const Value *high, double share)
{
	int at = equal_symbols(low, high);
	int *symbols;

	if (!is_string(kind))
		return number_value(kind, low->number + (high->number - low->number) * share);
	symbols = memcpy(palloc(sizeof(int) * (at + 1)), high->symbols, sizeof(int) * at);
	symbols[at] = symbol_at(low, at) + (int) ceil((symbol_at(high, at) - symbol_at(low, at)) * share);
	if (kind == CHARACTERS && symbols[at] >= FIRST_SURROGATE && symbols[at] < AFTER_SURROGATES)
		symbols[at] = AFTER_SURROGATES;
	if (kind == CHARACTERS && symbols[at] == 0)
		symbols[at] = 1;
	return string_value(kind, symbols, at + 1);
}

List *
kluster_dividing_places(const KlusterKeySpace *space, const KlusterKeyPlace *first,
						const KlusterKeyPlace *last, int ways)
{
	int at = equal_values(first, last);
	List *places = NIL;

	if (kluster_compare_places(first, last) >= 0)
		return NIL;
	for (int way = 1; way < ways; way++)
	{
		KlusterKeyPlace *place = new_place(at + 1, first, at);

		place->values[at] =
			value_between(space->parts[at].kind, &first->values[at], &last->values[at], (double) way / ways);
		if (places == NIL || kluster_compare_places(llast(places), place) < 0)
			places = lappend(places, place);
	}
	return places;
}

/*
 * The first row of a range tends to have the lowest value at each position, and the last row the highest. So each position is chosen
 * by itself between these two. This follows patterns such as digits between fixed words.
 */
static Value
random_value(const KlusterKeyPart *part, const Value *one, const Value *other)
{
	long double low = Min(one->number, other->number);
	long double width = Max(one->number, other->number) - low;
	double share = pg_prng_double(&pg_global_prng_state);
	int length = Min(Max(one->length, other->length), equal_symbols(one, other) + RANDOM_SYMBOLS);
	int *symbols;

	if (!is_string(part->kind))
		return number_value(part->kind,
							low + (part->kind == FRACTION ? width * share
														  : Min(floorl((width + 1) * share), width)));
	symbols = palloc(sizeof(int) * (length + 1));
	for (int at = 0; at < length; at++)
	{
		int ranks[2] = {rank_of(part->alphabet, symbol_at(one, at)),
						rank_of(part->alphabet, symbol_at(other, at))};

		symbols[at] = list_nth_int(part->alphabet,
								   (int) pg_prng_uint64_range(&pg_global_prng_state, Min(ranks[0], ranks[1]),
															  Max(ranks[0], ranks[1])));
	}
	return string_value(part->kind, symbols, length);
}

KlusterKeyPlace *
kluster_random_place(const KlusterKeySpace *space, const KlusterKeyPlace *first, const KlusterKeyPlace *last)
{
	int shared = equal_values(first, last);
	KlusterKeyPlace *place = new_place(space->count, first, shared);

	for (int attempt = 0; attempt < RANDOM_ATTEMPTS; attempt++)
	{
		for (int i = shared; i < space->count; i++)
			place->values[i] = random_value(&space->parts[i], &first->values[i], &last->values[i]);
		if (kluster_compare_places(first, place) <= 0 && kluster_compare_places(place, last) <= 0)
			break;
	}
	return place;
}

/* MySQL uses no index for a comparison of rows. */
static char *
bound(const KlusterKeySpace *space, const KlusterKeyPlace *place, int from, const char *operator)
{
	const char *name = space->parts[from].name;
	const char *literal = place->values[from].literal;

	if (from == place->count - 1)
		return psprintf("%s %s %s", name, operator, literal);
	return psprintf("(%s %c %s OR %s = %s AND %s)", name, operator[0], literal, name, literal,
					bound(space, place, from + 1, operator));
}

char *
kluster_rows_from(const KlusterKeySpace *space, const KlusterKeyPlace *place)
{
	return bound(space, place, 0, ">=");
}

char *
kluster_rows_before(const KlusterKeySpace *space, const KlusterKeyPlace *place)
{
	return bound(space, place, 0, "<");
}

char *
kluster_rows_between(const KlusterKeySpace *space, const KlusterKeyPlace *first, const KlusterKeyPlace *last)
{
	return psprintf("%s AND %s", bound(space, first, 0, ">="), bound(space, last, 0, "<="));
}
