/*
 * span.c: keys of ranges, multiranges and networks, by which a B-tree finds those that overlap.
 *
 * It is a relational interval tree over the bits of the encoded bounds. The key of a range is its
 * node: the bits that both bounds begin with, and then a 1. It lies between the bounds. So a range overlaps [a, b] only if its node lies
 * between a and b, or on the path from the root to a or to b.
 *
 * All bounds count as inclusive, and a multirange as the range from its first to its last bound.
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_operator.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/multirangetypes.h"
#include "utils/rangetypes.h"

#include "base/compat.h"
#include "index/codec/codec.h"

/* Bounds are cut here, which limits the length of a path. An address of IPv6 fits. */
#define BOUND_BYTES 17

/* The first byte of a span. Ranges without an end would all be at the root, so they are kept in the order of their other bound. */
typedef enum Shape
{
	EMPTY = 1,
	WITHOUT_LOWER,
	BOUNDED,
	WITHOUT_UPPER,
	WITHOUT_BOTH
} Shape;

/* A missing bound is NULL. */
typedef struct Span
{
	bool is_empty;
	StringInfo lower;
	StringInfo upper;
} Span;

static StringInfo
cut(StringInfo bytes)
{
	bytes->len = Min(bytes->len, BOUND_BYTES);
	return bytes;
}

static StringInfo
bound_bytes(KlusterEncoder *self, Datum value)
{
	StringInfo bytes = makeStringInfo();

	kluster_encode(bytes, linitial(self->inner), value);
	return cut(bytes);
}

static bool
is_network(const KlusterEncoder *self)
{
	return self->state == NULL;
}

static Span
span_of(KlusterEncoder *self, Datum value, bool is_multirange)
{
	Span span = {0};
	RangeBound lower;
	RangeBound upper;

	if (is_network(self))
	{
		kluster_encode_network(span.lower = makeStringInfo(), value, 0);
		kluster_encode_network(span.upper = makeStringInfo(), value, 0xff);
		return span;
	}
	range_deserialize(self->state,
					  is_multirange ? multirange_get_union_range(self->state, DatumGetMultirangeTypeP(value))
									: DatumGetRangeTypeP(value),
					  &lower, &upper, &span.is_empty);
	if (!span.is_empty && !lower.infinite)
		span.lower = bound_bytes(self, lower.val);
	if (!span.is_empty && !upper.infinite)
		span.upper = bound_bytes(self, upper.val);
	return span;
}

static bool
has_bit(const StringInfoData *bytes, int bit)
{
	return (bytes->data[bit / 8] & (0x80 >> bit % 8)) != 0;
}

/* The bits before `bit`, and a 1. */
static StringInfo
node_at(const StringInfoData *bytes, int bit)
{
	StringInfo node = kluster_joined(NULL, bytes->data, bit / 8 + 1);

	node->data[bit / 8] = (char) ((node->data[bit / 8] & (0xff00 >> bit % 8)) | (0x80 >> bit % 8));
	return node;
}

static StringInfo
node_of(Span span)
{
	for (int bit = 0; bit < Min(span.lower->len, span.upper->len) * 8; bit++)
		if (has_bit(span.lower, bit) != has_bit(span.upper, bit))
			return node_at(span.lower, bit);
	return span.lower;
}

static void
append_span(StringInfo out, Span span)
{
	StringInfo bytes = span.lower == NULL ? span.upper : span.upper == NULL ? span.lower : node_of(span);

	if (bytes == NULL)
	{
		appendStringInfoChar(out, span.is_empty ? EMPTY : WITHOUT_BOTH);
		return;
	}
	appendStringInfoChar(out, span.lower == NULL   ? WITHOUT_LOWER
							  : span.upper == NULL ? WITHOUT_UPPER
												   : BOUNDED);
	appendBinaryStringInfo(out, bytes->data, bytes->len);
}

static bool
has_multiranges(const KlusterEncoder *self)
{
	return !is_network(self) && self->type != ((TypeCacheEntry *) self->state)->type_id;
}

static void
encode_span(StringInfo out, KlusterEncoder *self, Datum value)
{
	append_span(out, span_of(self, value, has_multiranges(self)));
}

KlusterEncoder *
kluster_span_encoder(const KlusterIndexPart *part)
{
	KlusterEncoder *self = palloc(sizeof(KlusterEncoder));
	Oid range;

	*self = (KlusterEncoder){.encode = encode_span, .type = getBaseType(part->type)};
	if (part->class_type == INETOID)
		return op_in_opfamily(OID_INET_SUB_OP, part->family) ? self : NULL;
	if (!op_in_opfamily(OID_RANGE_OVERLAP_OP, part->family) &&
		!op_in_opfamily(OID_MULTIRANGE_OVERLAPS_MULTIRANGE_OP, part->family))
		return NULL;
	range = type_is_multirange(self->type) ? get_multirange_range(self->type) : self->type;
	self->state = lookup_type_cache(range, TYPECACHE_RANGE_INFO);
	kluster_add_inner(self, kluster_bound_encoder(range, KLUSTER_FOR_ORDER));
	return ((KlusterEncoder *) linitial(self->inner))->is_ordered ? self : NULL;
}

/* BRIN has the numbers of << and >> for networks the other way round. */
static StrategyNumber
strategy_in_gist(const ScanKeyData *key)
{
	if (key->sk_func.fn_oid == F_NETWORK_SUB)
		return RTSubStrategyNumber;
	return key->sk_func.fn_oid == F_NETWORK_SUP ? RTSuperStrategyNumber : key->sk_strategy;
}

/* The strategy of ranges that is at least as wide; InvalidStrategy if there is none. */
static StrategyNumber
range_strategy(const KlusterEncoder *self, StrategyNumber strategy)
{
	const TypeCacheEntry *range = self->state;

	if (strategy == RTOverlapStrategyNumber || strategy == RTEqualStrategyNumber)
		return strategy;
	if (is_network(self))
	{
		if (strategy == RTSubStrategyNumber || strategy == RTSubEqualStrategyNumber)
			return RANGESTRAT_CONTAINED_BY;
		return strategy == RTSuperStrategyNumber || strategy == RTSuperEqualStrategyNumber
				   ? RANGESTRAT_CONTAINS
				   : InvalidStrategy;
	}
	/* Neighbours have a bound in common, unless a user's function makes their bounds canonical. */
	if (strategy == RANGESTRAT_ADJACENT)
		return range->rng_canonical_finfo.fn_oid < FirstNormalObjectId ? RANGESTRAT_OVERLAPS
																	   : InvalidStrategy;
	return strategy <= RANGESTRAT_CONTAINED_BY || strategy == RANGESTRAT_CONTAINS_ELEM ? strategy
																					   : InvalidStrategy;
}

bool
kluster_narrows_span(const KlusterEncoder *encoder, StrategyNumber strategy)
{
	return range_strategy(encoder, strategy) != InvalidStrategy;
}

static StringInfo
key_of(Shape shape, const StringInfoData *bytes)
{
	const char head[] = {KLUSTER_NOT_NULL, (char) shape};
	StringInfo key = kluster_joined(NULL, head, sizeof(head));

	return bytes == NULL ? key : kluster_joined(key, bytes->data, bytes->len);
}

/* Spans are the last part, and one can be the beginning of another. */
static StringInfo
next_key(StringInfo key)
{
	return kluster_joined(key, "", 1);
}

static KlusterKeyRange *
point_at(StringInfo key)
{
	return kluster_key_range(key, next_key(key), key);
}

/* Includes both ends. NULL: no limit. */
static KlusterKeyRange *
between(Shape shape, StringInfo least, StringInfo greatest)
{
	return kluster_key_range(key_of(shape, least),
							 greatest == NULL ? key_of(shape + 1, NULL) : next_key(key_of(shape, greatest)),
							 NULL);
}

/* The nodes on the path to a value that are below it, or those above it. */
static List *
add_ancestors(List *ranges, StringInfo value, bool is_below)
{
	for (int bit = 0; value != NULL && bit < value->len * 8; bit++)
		if (has_bit(value, bit) == is_below)
			ranges = lappend(ranges, point_at(key_of(BOUNDED, node_at(value, bit))));
	return ranges;
}

static List *
overlapping(StringInfo lower, StringInfo upper)
{
	List *ranges = list_make4(between(WITHOUT_LOWER, lower, NULL), between(BOUNDED, lower, upper),
							  between(WITHOUT_UPPER, NULL, upper), between(WITHOUT_BOTH, NULL, NULL));

	return add_ancestors(add_ancestors(ranges, lower, true), upper, false);
}

static List *
within(StringInfo lower, StringInfo upper)
{
	List *ranges = list_make1(between(BOUNDED, lower, upper));

	if (lower == NULL)
		ranges = lappend(ranges, between(WITHOUT_LOWER, NULL, upper));
	if (upper == NULL)
		ranges = lappend(ranges, between(WITHOUT_UPPER, lower, NULL));
	return lower == NULL && upper == NULL ? lappend(ranges, between(WITHOUT_BOTH, NULL, NULL)) : ranges;
}

static List *
containing(Span query)
{
	if (query.lower != NULL && query.upper != NULL)
		return overlapping(query.lower, query.lower);
	if (query.lower != NULL)
		return list_make2(between(WITHOUT_UPPER, NULL, query.lower), between(WITHOUT_BOTH, NULL, NULL));
	if (query.upper != NULL)
		return list_make2(between(WITHOUT_LOWER, query.upper, NULL), between(WITHOUT_BOTH, NULL, NULL));
	return list_make1(between(WITHOUT_BOTH, NULL, NULL));
}

List *
kluster_span_ranges(KlusterEncoder *encoder, const ScanKeyData *key, Datum argument)
{
	StrategyNumber strategy = range_strategy(encoder, strategy_in_gist(key));
	List *all = list_make1(kluster_key_range(key_of(EMPTY, NULL), key_of(WITHOUT_BOTH + 1, NULL), NULL));
	StringInfo bytes;
	Span query;

	if (strategy == InvalidStrategy)
		return all;
	if (strategy == RANGESTRAT_CONTAINS_ELEM)
	{
		bytes = bound_bytes(encoder, argument);
		return overlapping(bytes, bytes);
	}
	query =
		span_of(encoder, argument,
				OidIsValid(key->sk_subtype) ? key->sk_subtype == ANYMULTIRANGEOID : has_multiranges(encoder));
	switch (strategy)
	{
		case RANGESTRAT_EQ:
			append_span(bytes = kluster_byte(KLUSTER_NOT_NULL), query);
			return list_make1(point_at(bytes));
		case RANGESTRAT_CONTAINS:
			return query.is_empty ? all : containing(query);
		case RANGESTRAT_CONTAINED_BY:
			return lappend(query.is_empty ? NIL : within(query.lower, query.upper),
						   between(EMPTY, NULL, NULL));
		case RANGESTRAT_OVERLAPS:
			return query.is_empty ? NIL : overlapping(query.lower, query.upper);
		case RANGESTRAT_BEFORE:
			return query.lower == NULL ? NIL : within(NULL, query.lower);
		case RANGESTRAT_AFTER:
			return query.upper == NULL ? NIL : within(query.upper, NULL);
		case RANGESTRAT_OVERLEFT:
			return query.is_empty ? NIL : within(NULL, query.upper);
		default:
			KLUSTER_ASSERT(strategy == RANGESTRAT_OVERRIGHT);
			return query.is_empty ? NIL : within(query.lower, NULL);
	}
}
