/*
 * key_set.c: collects keys, and chooses between a list, a bitmap and no condition.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "port/pg_bitutils.h"
#include "utils/builtins.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/pg_crc.h"

#include "base/compat.h"
#include "base/quote.h"
#include "read/joins/key_set.h"
#include "types/stand_in.h"

/* What things cost, in rows that a shard sends. */
#define CHECK_COST 0.15
#define LISTED_KEY_COST 1.0
#define BITMAP_BYTE_COST 0.01

/* Estimates are too rough for a smaller gain. */
#define MOST_SHARE 0.7

/* A list is exact, and lets the shard use an index. That is faster than reading the table only for a small share of it. */
#define SHORT_LIST 1000
#define LONG_LIST 20000
#define INDEX_SHARE 0.05

/*
 * A number sets the bit `number % 7` of the byte `number % size`, and the size is a prime. So numbers share a bit only if they differ
 * by a multiple of 7 * size, which keys in steps of 2, 8 or 10 seldom do.
 */
#define BITS 7
#define LEAST_BITMAP_BYTES 11
#define BYTES_FOR_A_KEY 4

typedef struct Bitmap
{
	uint32 size;
	uint8 *bytes; /* NULL: there is none */
} Bitmap;

struct KlusterKeySet
{
	KlusterCodec *codec;
	Oid type;
	bool by_value;
	int16 length;
	Size most_bytes;
	Size most_text;
	MemoryContext memory;
	struct key_table_hash *keys; /* NULL: they were too many, or one has no literal */
	Bitmap bitmap;				 /* instead */
};

typedef struct Entry
{
	Datum key;
	uint32 hash;
	char status;
} Entry;

#define SET_OF(table) ((const KlusterKeySet *) (table)->private_data)
#define SH_PREFIX key_table
#define SH_ELEMENT_TYPE Entry
#define SH_KEY_TYPE Datum
#define SH_KEY key
#define SH_HASH_KEY(table, key) datum_image_hash(key, SET_OF(table)->by_value, SET_OF(table)->length)
#define SH_EQUAL(table, one, other) datum_image_eq(one, other, SET_OF(table)->by_value, SET_OF(table)->length)
#define SH_STORE_HASH
#define SH_GET_HASH(table, entry) ((entry)->hash)
#define SH_SCOPE static inline
#define SH_DECLARE
#define SH_DEFINE
#include "lib/simplehash.h"

KlusterKeySet *
kluster_make_key_set(KlusterCodec *codec, Oid type, Size most_bytes, Size most_text)
{
	KlusterKeySet *set = palloc0(sizeof(KlusterKeySet));

	set->codec = codec;
	set->type = type;
	set->most_bytes = most_bytes;
	set->most_text = most_text;
	get_typlenbyval(codec->mapped.type, &set->length, &set->by_value);
	set->memory = AllocSetContextCreate(CurrentMemoryContext, "kluster join keys", ALLOCSET_SMALL_SIZES);
	return set;
}

void
kluster_empty_key_set(KlusterKeySet *set)
{
	MemoryContextReset(set->memory);
	set->keys = key_table_create(set->memory, 16, set);
	set->bitmap.bytes = NULL;
}

static bool
is_integer(const KlusterKeySet *set)
{
	return set->codec->mapped.form == KLUSTER_INTEGER;
}

static bool
has_numbers(const KlusterKeySet *set)
{
	KlusterForm form = set->codec->mapped.form;

	return is_integer(set) || kluster_is_string(form) || form == KLUSTER_UUID;
}

/* Like CRC32() of MySQL. The literal has the bytes that a shard stores, also for stand-ins and without the blanks of char(n). */
static uint32
checksum_of_literal(const char *literal)
{
	bool is_hexadecimal = *literal == 'X';
	const char *end = literal + strlen(literal) - 1;
	pg_crc32 checksum;

	INIT_TRADITIONAL_CRC32(checksum);
	for (const char *at = strchr(literal, '\'') + 1; at < end; at += is_hexadecimal || *at == '\'' ? 2 : 1)
	{
		char byte = *at;

		if (is_hexadecimal)
			(void) hex_decode(at, 2, &byte);
		COMP_TRADITIONAL_CRC32(checksum, &byte, 1);
	}
	FIN_TRADITIONAL_CRC32(checksum);
	return checksum;
}

static uint64
number_of(const KlusterKeySet *set, Datum key)
{
	StringInfoData literal;
	uint32 checksum;

	if (is_integer(set))
		return (uint64) kluster_integer(set->codec->mapped.type, key);
	initStringInfo(&literal);
	kluster_append_comparand(&literal, set->codec, key);
	checksum = checksum_of_literal(literal.data);
	pfree(literal.data);
	return checksum;
}

/* The same on a shard, whose bit operators make a negative number unsigned as C does. */
static char *
number_text(const KlusterKeySet *set, const char *column)
{
	return psprintf(is_integer(set) ? "(%s | 0)" : "CRC32(%s)", column);
}

static bool
is_prime(uint32 number)
{
	for (uint32 divisor = 2; divisor * divisor <= number; divisor++)
		if (number % divisor == 0)
			return false;
	return true;
}

static Bitmap
make_bitmap(double least_size)
{
	Bitmap bitmap = {.size = (uint32) Max(least_size, LEAST_BITMAP_BYTES)};

	while (!is_prime(bitmap.size))
		bitmap.size++;
	bitmap.bytes = palloc0(bitmap.size);
	return bitmap;
}

static void
set_bit(Bitmap *bitmap, uint64 number)
{
	bitmap->bytes[number % bitmap->size] |= 1 << number % BITS;
}

static double
bits_in(const Bitmap *bitmap)
{
	return (double) pg_popcount((const char *) bitmap->bytes, (int) bitmap->size);
}

static void
give_up_keys(KlusterKeySet *set)
{
	Bitmap bitmap = {0, NULL};
	key_table_iterator at;
	const Entry *entry;

	if (has_numbers(set))
	{
		bitmap = make_bitmap(set->most_text / 2);
		key_table_start_iterate(set->keys, &at);
		while ((entry = key_table_iterate(set->keys, &at)) != NULL)
			set_bit(&bitmap, number_of(set, entry->key));
	}
	MemoryContextReset(set->memory);
	set->keys = NULL;
	set->bitmap = bitmap;
	if (bitmap.bytes != NULL)
		set->bitmap.bytes = memcpy(MemoryContextAlloc(set->memory, bitmap.size), bitmap.bytes, bitmap.size);
}

/* Gives an integer the type of the column. False if this has no such value. */
static bool
convert_integer(const KlusterKeySet *set, Datum *key)
{
	int64 number = kluster_integer(set->type, *key);

	switch (set->codec->mapped.type)
	{
		case INT2OID:
			*key = Int16GetDatum((int16) number);
			return number == (int16) number;
		case INT4OID:
			*key = Int32GetDatum((int32) number);
			return number == (int32) number;
		default:
			*key = Int64GetDatum(number);
			return true;
	}
}

void
kluster_add_key(KlusterKeySet *set, Datum key)
{
	MemoryContext caller;
	Entry *entry;
	bool found;

	if ((set->keys == NULL && set->bitmap.bytes == NULL) || (is_integer(set) && !convert_integer(set, &key)))
		return;
	if (set->length == -1)
		key = PointerGetDatum(PG_DETOAST_DATUM_PACKED(key));
	if (set->keys == NULL)
	{
		set_bit(&set->bitmap, number_of(set, key));
		return;
	}
	entry = key_table_insert(set->keys, key, &found);
	if (found)
		return;
	caller = MemoryContextSwitchTo(set->memory);
	entry->key = datumCopy(key, set->by_value, set->length);
	MemoryContextSwitchTo(caller);
	/* The table doubles at its threshold. Only numeric has values without a literal, and it has no bitmap. */
	if (MemoryContextMemAllocated(set->memory, false) > set->most_bytes ||
		(set->keys->members >= set->keys->grow_threshold &&
		 set->keys->size * 2 * sizeof(Entry) > set->most_bytes) ||
		!kluster_is_comparand(set->codec, key))
		give_up_keys(set);
}

static bool
is_within_bounds(const KlusterKeyDemand *demand, Datum key)
{
	TupleTableSlot *row = demand->context->ecxt_scantuple;
	bool is_within;

	row->tts_values[demand->bound_column - 1] = key;
	row->tts_isnull[demand->bound_column - 1] = false;
	is_within = ExecCheck(demand->bounds, demand->context);
	ResetExprContext(demand->context);
	return is_within;
}

/* Returns their number. */
static int
own_keys(const KlusterKeySet *set, const KlusterKeyDemand *demand, Datum *keys)
{
	key_table_iterator at;
	const Entry *entry;
	int count = 0;

	key_table_start_iterate(set->keys, &at);
	while ((entry = key_table_iterate(set->keys, &at)) != NULL)
	{
		CHECK_FOR_INTERRUPTS();
		if (demand->bounds == NULL || is_within_bounds(demand, entry->key))
			keys[count++] = entry->key;
	}
	return count;
}

static bool
pays(const KlusterKeyDemand *demand, double share, double cost)
{
	return share <= MOST_SHARE && demand->rows * (1 - share - CHECK_COST) > cost;
}

/* NULL if it is too long. */
static char *
list_text(const KlusterKeySet *set, const KlusterKeyDemand *demand, const Datum *keys, int count)
{
	StringInfoData text;

	initStringInfo(&text);
	appendStringInfo(&text, "(%s IN (", demand->column);
	for (int i = 0; i < count; i++)
	{
		kluster_append_comparand(&text, set->codec, keys[i]);
		appendStringInfoString(&text, i < count - 1 ? "," : "))");
		if ((Size) text.len > set->most_text)
			return NULL;
	}
	return text.data;
}

/* `condition` has the share of the rows that match. */
static void
try_bitmap(const KlusterKeySet *set, const KlusterKeyDemand *demand, const Bitmap *bitmap,
		   KlusterKeyCondition *condition)
{
	const char *number = number_text(set, demand->column);
	StringInfoData text;

	/* Other values hit bits by chance. */
	condition->share = Max(condition->share, bits_in(bitmap) / bitmap->size / BITS);
	if (!pays(demand, condition->share, bitmap->size * BITMAP_BYTE_COST))
		return;
	initStringInfo(&text);
	appendStringInfoString(&text, "(ASCII(SUBSTRING(");
	kluster_append_bytes(&text, (const char *) bitmap->bytes, bitmap->size);
	appendStringInfo(&text, ", %s %% %u + 1, 1)) >> %s %% %d & 1)", number, bitmap->size, number, BITS);
	condition->form = KLUSTER_KEYS_BITMAP;
	condition->text = text.data;
}

static Bitmap
bitmap_of(const KlusterKeySet *set, const Datum *keys, int count)
{
	Bitmap bitmap = make_bitmap(Min((double) count * BYTES_FOR_A_KEY, set->most_text / 2));

	for (int i = 0; i < count; i++)
		set_bit(&bitmap, number_of(set, keys[i]));
	return bitmap;
}

static KlusterKeyCondition
condition_of_keys(const KlusterKeySet *set, const KlusterKeyDemand *demand)
{
	Datum *keys = palloc(sizeof(Datum) * (set->keys->members + 1));
	int count = own_keys(set, demand, keys);
	KlusterKeyCondition condition = {.keys = count, .share = count / demand->distinct};
	bool prefers_list = count <= SHORT_LIST || condition.share <= INDEX_SHARE || !has_numbers(set);

	if (count == 0)
		condition = (KlusterKeyCondition){KLUSTER_KEYS_NONE, "FALSE"};
	else if (prefers_list && count <= LONG_LIST && pays(demand, condition.share, count * LISTED_KEY_COST) &&
			 (condition.text = list_text(set, demand, keys, count)) != NULL)
		condition.form = KLUSTER_KEYS_LIST;
	else if (has_numbers(set) && condition.share <= MOST_SHARE)
	{
		Bitmap bitmap = bitmap_of(set, keys, count);

		try_bitmap(set, demand, &bitmap, &condition);
	}
	return condition;
}

KlusterKeyCondition
kluster_key_condition(const KlusterKeySet *set, const KlusterKeyDemand *demand)
{
	KlusterKeyCondition condition = {KLUSTER_KEYS_NOT_SENT};

	if (set->keys != NULL)
		return condition_of_keys(set, demand);
	if (set->bitmap.bytes == NULL)
		return condition;
	condition.keys = bits_in(&set->bitmap);
	condition.share = condition.keys / demand->all_distinct;
	try_bitmap(set, demand, &set->bitmap, &condition);
	return condition;
}
