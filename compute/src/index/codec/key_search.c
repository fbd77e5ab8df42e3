/*
 * key_search.c: the ranges of sort keys and spans that can satisfy the keys of a search.
 */
#include "postgres.h"

#include "catalog/pg_am.h"
#include "utils/array.h"
#include "utils/date.h"
#include "utils/lsyscache.h"
#include "utils/timestamp.h"
#include "utils/typcache.h"

#include "base/compat.h"
#include "index/codec/codec.h"

/* The strategies of gist_ltree_ops for @> and <@. */
#define IS_ANCESTOR 10
#define IS_DESCENDANT 11

/* The bytes of a part between which an argument lies. They are the same unless it had to be converted. */
typedef struct Place
{
	StringInfo first;
	StringInfo last;
} Place;

int
kluster_arguments_of(const ScanKeyData *key, Datum **arguments)
{
	ArrayType *array;
	TypeCacheEntry *type;
	bool *nulls;
	int total;
	int count = 0;

	if (key->sk_flags & SK_ISNULL)
		return 0;
	if (!(key->sk_flags & SK_SEARCHARRAY))
	{
		*arguments = palloc(sizeof(Datum));
		**arguments = key->sk_argument;
		return 1;
	}
	array = DatumGetArrayTypeP(key->sk_argument);
	type = lookup_type_cache(ARR_ELEMTYPE(array), 0);
	deconstruct_array(array, type->type_id, type->typlen, type->typbyval, type->typalign, arguments, &nulls,
					  &total);
	for (int i = 0; i < total; i++)
		if (!nulls[i])
			(*arguments)[count++] = (*arguments)[i];
	return count;
}

static Oid
argument_type(const KlusterIndexPart *part, const ScanKeyData *key)
{
	return OidIsValid(key->sk_subtype) ? key->sk_subtype : part->class_type;
}

Oid
kluster_operator_of(const KlusterIndexPart *part, const ScanKeyData *key)
{
	return get_opfamily_member(part->family, part->class_type, argument_type(part, key), key->sk_strategy);
}

static bool
is_span(const KlusterIndexCodec *codec, int position)
{
	return codec->kind == KLUSTER_SPAN && position == codec->count - 1;
}

/* The strategy that an operator has in a B-tree; InvalidStrategy if the bytes of the part cannot serve it. */
static StrategyNumber
strategy_of(const KlusterIndexCodec *codec, int position, Oid operator)
{
	const KlusterEncoder *encoder = codec->encoders[position];
	Oid method = codec->definition->method;
	StrategyNumber strategy = BTEqualStrategyNumber;

	if (method == BTREE_AM_OID)
		strategy = get_op_opfamily_strategy(operator, codec->definition->parts[position].family);
	else if (method != HASH_AM_OID)
		strategy =
			get_op_opfamily_strategy(operator,
									 lookup_type_cache(encoder->type, TYPECACHE_BTREE_OPFAMILY)->btree_opf);
	return encoder->is_ordered || strategy == BTEqualStrategyNumber ? strategy : InvalidStrategy;
}

static bool
follows_paths(const KlusterIndexCodec *codec, int position, StrategyNumber strategy)
{
	return codec->encoders[position]->group == KLUSTER_PATHS &&
		   (strategy == IS_ANCESTOR || strategy == IS_DESCENDANT);
}

static bool
is_time(const KlusterEncoder *encoder)
{
	return encoder->group == KLUSTER_LOCAL_TIMES || encoder->group == KLUSTER_INSTANTS;
}

/* NULL if the bytes of this type cannot be compared with those of the part. */
static KlusterEncoder *
argument_encoder(const KlusterIndexCodec *codec, int position, Oid type)
{
	KlusterEncoder *own = codec->encoders[position];
	KlusterEncoder *other;

	if (type == codec->definition->parts[position].class_type)
		return own;
	other = kluster_type_encoder(type, own->collation, own->purpose);
	return (own->group != KLUSTER_NO_GROUP && own->group == other->group) || (is_time(own) && is_time(other))
			   ? other
			   : NULL;
}

bool
kluster_narrows_key(KlusterIndexCodec *codec, int position, Oid operator)
{
	StrategyNumber strategy = get_op_opfamily_strategy(operator, codec->definition->parts[position].family);
	Oid left;
	Oid right;

	if (position >= codec->count || codec->encoders[position]->encode == NULL)
		return false;
	if (is_span(codec, position))
		return kluster_narrows_span(codec->encoders[position], strategy);
	if (follows_paths(codec, position, strategy))
		return true;
	op_input_types(operator, & left, &right);
	return strategy_of(codec, position, operator) != InvalidStrategy &&
		   argument_encoder(codec, position, right) != NULL;
}

/*
 * The local times that PostgreSQL can convert to this instant. Near a change of the clock, later local times are not always later
 * instants, so all offsets of these days count. False at the ends of the calendar.
 */
static bool
find_local_times(TimestampTz instant, Timestamp *earliest, Timestamp *latest)
{
	*earliest = *latest = instant;
	if (TIMESTAMP_NOT_FINITE(instant))
		return true;
	if (instant < MIN_TIMESTAMP + 10 * USECS_PER_DAY || instant > END_TIMESTAMP - 10 * USECS_PER_DAY)
		return false;
	for (int day = -2; day <= 2; day++)
	{
		struct pg_tm fields;
		fsec_t fraction;
		int west;
		Timestamp local;

		if (timestamp2tm(instant + day * USECS_PER_DAY, &west, &fields, &fraction, NULL, NULL) != 0)
			return false;
		local = instant - west * USECS_PER_SEC;
		*earliest = day == -2 ? local : Min(*earliest, local);
		*latest = day == -2 ? local : Max(*latest, local);
	}
	return true;
}

static StringInfo
bytes_of(const KlusterIndexPart *part, KlusterEncoder *encoder, Datum value, bool is_null)
{
	StringInfoData bytes;
	StringInfo copy;

	initStringInfo(&bytes);
	kluster_encode_part(&bytes, part, encoder, value, is_null);
	copy = kluster_joined(NULL, bytes.data, bytes.len);
	pfree(bytes.data);
	return copy;
}

/* False if it is unknown. */
static bool
find_place(const KlusterIndexCodec *codec, int position, KlusterEncoder *encoder, Datum argument,
		   Place *place)
{
	const KlusterIndexPart *part = &codec->definition->parts[position];
	KlusterEncoder *own = codec->encoders[position];
	Timestamp earliest;
	Timestamp latest;
	int overflow = 0;

	if (own->group == encoder->group)
	{
		place->first = place->last = bytes_of(part, encoder, argument, false);
		return true;
	}
	if (own->group == KLUSTER_INSTANTS)
	{
		earliest = latest = encoder->type == DATEOID
								? date2timestamptz_opt_overflow(DatumGetDateADT(argument), &overflow)
								: timestamp2timestamptz_opt_overflow(DatumGetTimestamp(argument), &overflow);
		encoder = own;
	}
	else if (!find_local_times(DatumGetTimestampTz(argument), &earliest, &latest))
		return false;
	place->first = place->last =
		bytes_of(part, encoder, TimestampGetDatum(part->is_descending ? latest : earliest), false);
	if (earliest != latest)
		place->last =
			bytes_of(part, encoder, TimestampGetDatum(part->is_descending ? earliest : latest), false);
	return overflow == 0;
}

/* Greater than all keys that begin with these parts, because no part begins with this byte. */
static StringInfo
after(StringInfo parts)
{
	return kluster_joined(parts, "\xff", 1);
}

static KlusterKeyRange *
all_values(void)
{
	return kluster_key_range(kluster_byte(KLUSTER_NOT_NULL), kluster_byte(KLUSTER_NOT_NULL + 1), NULL);
}

static KlusterKeyRange *
range_for(const KlusterIndexPart *part, StrategyNumber strategy, Place place, bool is_exact)
{
	KlusterKeyRange *range = all_values();
	bool is_strict = is_exact && (strategy == BTLessStrategyNumber || strategy == BTGreaterStrategyNumber);

	if (strategy == BTEqualStrategyNumber)
		return kluster_key_range(place.first, after(place.last), is_exact ? place.first : NULL);
	if ((strategy > BTEqualStrategyNumber) != part->is_descending)
		range->low = is_strict ? after(place.first) : place.first;
	else
		range->high = is_strict ? place.last : after(place.last);
	return range;
}

/* A comparison of rows is one of keys, as far as its columns follow each other in the index and have the same direction. */
static List *
ranges_of_row(const KlusterIndexCodec *codec, const ScanKeyData *header)
{
	const ScanKeyData *first = (const ScanKeyData *) DatumGetPointer(header->sk_argument);
	const KlusterIndexPart *parts = codec->definition->parts;
	Place row = {NULL, NULL};
	bool is_exact = false;

	if (first->sk_flags & SK_ISNULL)
		return NIL;
	for (const ScanKeyData *member = first; !is_exact; member++)
	{
		int position = member->sk_attno - 1;
		KlusterEncoder *encoder;
		Place place;

		if (member->sk_attno != first->sk_attno + (member - first) || position >= codec->count ||
			(member->sk_flags & SK_ISNULL) || !codec->encoders[position]->is_ordered ||
			parts[position].is_descending != parts[first->sk_attno - 1].is_descending)
			break;
		encoder = argument_encoder(codec, position, argument_type(&parts[position], member));
		if (encoder == NULL || !find_place(codec, position, encoder, member->sk_argument, &place))
			break;
		row.first = kluster_joined(row.first, place.first->data, place.first->len);
		row.last = kluster_joined(row.last, place.last->data, place.last->len);
		if (place.first != place.last)
			break;
		is_exact = (member->sk_flags & SK_ROW_END) != 0;
	}
	return list_make1(row.first == NULL
						  ? all_values()
						  : range_for(&parts[first->sk_attno - 1], header->sk_strategy, row, is_exact));
}

static List *
ranges_of_comparison(const KlusterIndexCodec *codec, const ScanKeyData *key, const Datum *arguments,
					 int count)
{
	int position = key->sk_attno - 1;
	const KlusterIndexPart *part = &codec->definition->parts[position];
	StrategyNumber strategy = strategy_of(codec, position, kluster_operator_of(part, key));
	KlusterEncoder *encoder = argument_encoder(codec, position, argument_type(part, key));
	List *ranges = NIL;

	for (int i = 0; i < count; i++)
	{
		Place place;

		if (strategy == InvalidStrategy || encoder == NULL ||
			!find_place(codec, position, encoder, arguments[i], &place))
			return list_make1(all_values());
		ranges = lappend(ranges, range_for(part, strategy, place, place.first == place.last));
	}
	return ranges;
}

/* In the bytes of a path, the last label ends with 0 and the others with 1. The root has no label. */
static List *
ranges_of_path(StringInfo path, StrategyNumber strategy)
{
	List *ranges = NIL;

	if (strategy == IS_DESCENDANT)
		return list_make1(
			path->len == 2
				? all_values()
				: kluster_key_range(path,
									kluster_joined(kluster_joined(NULL, path->data, path->len - 1), "\2", 1),
									NULL));
	for (int end = 1; end < path->len; end++)
		if (end == 1 || (uint8) path->data[end] <= 1)
		{
			StringInfo ancestor = kluster_joined(kluster_joined(NULL, path->data, end), "", 1);

			ranges = lappend(ranges, kluster_key_range(ancestor, after(ancestor), ancestor));
		}
	return ranges;
}

static List *
ranges_of(const KlusterIndexCodec *codec, const ScanKeyData *key)
{
	int position = key->sk_attno - 1;
	const KlusterIndexPart *part = &codec->definition->parts[position];
	KlusterEncoder *encoder = codec->encoders[position];
	List *ranges = NIL;
	Datum *arguments = NULL;
	int count;

	if (key->sk_flags & SK_ROW_HEADER)
		return ranges_of_row(codec, key);
	if (key->sk_flags & SK_SEARCHNOTNULL)
		return list_make1(all_values());
	if (key->sk_flags & SK_SEARCHNULL)
	{
		StringInfo null = bytes_of(part, encoder, 0, true);

		return list_make1(kluster_key_range(null, after(null), null));
	}
	count = kluster_arguments_of(key, &arguments);
	if (!is_span(codec, position) && !follows_paths(codec, position, key->sk_strategy))
		return ranges_of_comparison(codec, key, arguments, count);
	for (int i = 0; i < count; i++)
		ranges = list_concat(ranges, is_span(codec, position)
										 ? kluster_span_ranges(encoder, key, arguments[i])
										 : ranges_of_path(bytes_of(part, encoder, arguments[i], false),
														  key->sk_strategy));
	return ranges;
}

void
kluster_append_key_search(StringInfo out, KlusterIndexCodec *codec, const char *column,
						  const ScanKeyData *keys, int count)
{
	List *parts[INDEX_MAX_KEYS];

	for (int i = 0; i < codec->count; i++)
		parts[i] = list_make1(
			kluster_key_range(kluster_byte(KLUSTER_NULL_FIRST), kluster_byte(KLUSTER_NULL_LAST + 1), NULL));
	for (int i = 0; i < count; i++)
	{
		int position = keys[i].sk_attno - 1;

		if (position < codec->count)
			parts[position] =
				kluster_intersect_ranges(parts[position], kluster_unite_ranges(ranges_of(codec, &keys[i])));
	}
	kluster_append_ranges(out, column, parts, codec->count);
}
