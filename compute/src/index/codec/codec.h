/*
 * codec.h: what the kinds of index columns give to index_codec.c.
 */
#ifndef KLUSTER_CODEC_H
#define KLUSTER_CODEC_H

#include "postgres.h"

#include "index/codec/encoder.h"
#include "index/index_codec.h"

struct KlusterIndexCodec
{
	const KlusterIndexDefinition *definition;
	KlusterIndexKind kind;
	bool is_useful; /* kluster_can_encode() */
	int count;		/* of the parts that it contains; the last one of a span is its range */
	KlusterEncoder *encoders[INDEX_MAX_KEYS];
	struct KlusterGinClass *classes[INDEX_MAX_KEYS]; /* for terms; NULL for a part without any */
	bool lacks_estimate;
	KlusterConnection *estimator; /* of kluster_estimate_on(), with the next two */
	const char *table;
	const char *column;
	bool doubts_index; /* of kluster_note_width(), until the shard was asked */
	bool reads_table;
	List *common_terms; /* integers: those that the shard has called common */
};

/* The byte before each part of a key. */
enum
{
	KLUSTER_NULL_FIRST = 1,
	KLUSTER_NOT_NULL,
	KLUSTER_NULL_LAST
};

/* The keys that continue with bytes from `low` up to, but without, `high`. */
typedef struct KlusterKeyRange
{
	StringInfo low;
	StringInfo high;
	StringInfo point; /* the bytes of one part, if all those keys have the same; otherwise NULL */
} KlusterKeyRange;

/* stored_key.c: sort keys, spans and digests */
extern void kluster_prepare_key(KlusterIndexCodec *codec);
extern StringInfo kluster_key_of_row(KlusterIndexCodec *codec, const Datum *values, const bool *nulls);
extern void kluster_encode_part(StringInfo out, const KlusterIndexPart *part, KlusterEncoder *encoder,
								Datum value, bool is_null);
extern void kluster_shorten_key(StringInfo key);

/* key_range.c */
extern StringInfo kluster_joined(const StringInfoData *first, const char *bytes, int length);
extern StringInfo kluster_byte(int byte);
extern int kluster_compare_keys(const StringInfoData *one, const StringInfoData *other);
extern KlusterKeyRange *kluster_key_range(StringInfo low, StringInfo high, StringInfo point);
extern List *kluster_unite_ranges(List *ranges);
extern List *kluster_intersect_ranges(const List *one, const List *other);

/* `parts`: for each of `count` parts its ranges, in order and disjoint. */
extern void kluster_append_ranges(StringInfo out, const char *column, List *const *parts, int count);

/* key_search.c */
extern bool kluster_narrows_key(KlusterIndexCodec *codec, int position, Oid operator);
extern void kluster_append_key_search(StringInfo out, KlusterIndexCodec *codec, const char *column,
									  const ScanKeyData *keys, int count);

/* The argument of a key, or the elements of its array, without NULLs. Returns their number. */
extern int kluster_arguments_of(const ScanKeyData *key, Datum **arguments);

/* The operator of a key in the family of its part. */
extern Oid kluster_operator_of(const KlusterIndexPart *part, const ScanKeyData *key);

/* span.c. The encoder is NULL if the part has no spans. */
extern KlusterEncoder *kluster_span_encoder(const KlusterIndexPart *part);
extern bool kluster_narrows_span(const KlusterEncoder *encoder, StrategyNumber strategy);
extern List *kluster_span_ranges(KlusterEncoder *encoder, const ScanKeyData *key, Datum argument);

#endif
