/*
 * encoder.h: turns values into bytes that are equal if an operator class calls the values equal.
 *
 * No result is the beginning of another one, so results can be joined, and inverting their bits reverses their order. The bytes are
 * stored on the shards (docs/internals/indexes.md), so they never change.
 */
#ifndef KLUSTER_ENCODER_H
#define KLUSTER_ENCODER_H

#include "postgres.h"

#include "fmgr.h"
#include "lib/stringinfo.h"
#include "nodes/pg_list.h"

typedef enum KlusterPurpose
{
	KLUSTER_FOR_ORDER,
	KLUSTER_FOR_EQUALITY /* does without the order where it would need a version */
} KlusterPurpose;

/* The bytes of the types of one group can be compared with each other. */
typedef enum KlusterTypeGroup
{
	KLUSTER_NO_GROUP,
	KLUSTER_INTEGERS,
	KLUSTER_FLOATS,
	KLUSTER_STRINGS,
	KLUSTER_LOCAL_TIMES,
	KLUSTER_INSTANTS,
	KLUSTER_PATHS /* ltree */
} KlusterTypeGroup;

typedef struct KlusterEncoder KlusterEncoder;

typedef void KlusterEncode(StringInfo out, KlusterEncoder *self, Datum value);

struct KlusterEncoder
{
	KlusterEncode *encode; /* NULL: all values have the same bytes, none */
	Oid type;			   /* no domain */
	Oid collation;
	KlusterPurpose purpose;
	KlusterTypeGroup group;
	bool is_ordered;  /* the bytes have the order of the values */
	bool is_exact;	  /* only equal values have equal bytes */
	bool is_volatile; /* the bytes depend on a library or on order numbers */
	List *version;	  /* words; see kluster_codec_version() */
	int dropped;	  /* attributes of the composite types in it */
	List *inner;	  /* encoders of elements, attributes or bounds */
	void *state;	  /* of `encode` */
};

/* How the values of a comparison function are encoded. */
typedef struct KlusterComparison
{
	const char *function; /* its name in C */
	KlusterEncode *encode;
	KlusterTypeGroup group;

	/* Completes an encoder, which is ordered and exact so far. May be NULL. */
	void (*prepare)(KlusterEncoder *self);
} KlusterComparison;

/* Each list ends with an empty entry. */
extern const KlusterComparison kluster_scalar_comparisons[];
extern const KlusterComparison kluster_text_comparisons[];
extern const KlusterComparison kluster_container_comparisons[];

/* "" for a function in another language. Only superusers can create functions in C. */
extern const char *kluster_name_in_c(Oid function);

/* For the values that a function compares. Its `encode` is NULL if the function is unknown. */
extern KlusterEncoder *
kluster_comparison_encoder(Oid function, Oid type, Oid collation, KlusterPurpose purpose);

/* For a class of B-trees. */
extern KlusterEncoder *kluster_class_encoder(Oid class, Oid type, Oid collation, KlusterPurpose purpose);

/* For the default class of the type. */
extern KlusterEncoder *kluster_type_encoder(Oid type, Oid collation, KlusterPurpose purpose);

/* For an operator that tests equality. It is not ordered. */
extern KlusterEncoder *kluster_equality_encoder(Oid operator, Oid type, Oid collation);

/* For the bounds of a range type. */
extern KlusterEncoder *kluster_bound_encoder(Oid range, KlusterPurpose purpose);

/* Adds to `inner`. The outer encoder is at most as good as this one. */
extern void kluster_add_inner(KlusterEncoder *outer, KlusterEncoder *inner);

/* kluster_codec_version() for a list of encoders. */
extern char *kluster_version_of(const List *encoders);

static inline void
kluster_encode(StringInfo out, KlusterEncoder *encoder, Datum value)
{
	if (encoder->encode != NULL)
		encoder->encode(out, encoder, value);
}

/* Small numbers are shorter. */
extern void kluster_encode_integer(StringInfo out, int64 number);

extern void kluster_encode_numeric(StringInfo out, KlusterEncoder *self, Datum value);

/* Any bytes, in the order of memcmp(). */
extern void kluster_encode_binary(StringInfo out, const char *bytes, Size length);

/* The first (`fill` is 0) or last (0xff) address of the network of an inet value. */
extern void kluster_encode_network(StringInfo out, Datum value, uint8 fill);

/* Inverts the bits from the byte `start` on. */
extern void kluster_invert(StringInfo out, int start);

#endif
