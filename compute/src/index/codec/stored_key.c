/*
 * stored_key.c: the sort key, span or digest of a row. All three join the bytes of the parts of an index.
 */
#include "postgres.h"

#include "access/hash.h"
#include "catalog/pg_am.h"
#include "common/cryptohash.h"
#include "common/sha2.h"
#include "utils/lsyscache.h"
#include "utils/typcache.h"

#include "base/compat.h"
#include "index/codec/codec.h"

/* Methods whose classes often have the operators of a B-tree. */
static bool
is_like_btree(Oid method)
{
	return method == GIST_AM_OID || method == SPGIST_AM_OID || method == BRIN_AM_OID;
}

/* NULL if the class has no equality that a key can serve. */
static KlusterEncoder *
part_encoder(Oid method, const KlusterIndexPart *part, KlusterPurpose purpose)
{
	Oid equality;

	if (method == BTREE_AM_OID)
		return kluster_class_encoder(part->class, part->type, part->collation, purpose);
	if (method == HASH_AM_OID)
		return kluster_equality_encoder(get_opfamily_member(part->family, part->class_type, part->class_type,
															HTEqualStrategyNumber),
										part->type, part->collation);
	equality = lookup_type_cache(getBaseType(part->type), TYPECACHE_EQ_OPR)->eq_opr;
	if (is_like_btree(method) && op_in_opfamily(equality, part->family))
		return kluster_type_encoder(part->type, part->collation, purpose);
	return NULL;
}

void
kluster_prepare_key(KlusterIndexCodec *codec)
{
	const KlusterIndexDefinition *definition = codec->definition;
	KlusterPurpose purpose = codec->kind == KLUSTER_DIGEST ? KLUSTER_FOR_EQUALITY : KLUSTER_FOR_ORDER;
	bool has_span = false;
	bool is_exact = true;

	while (codec->count < definition->count && !has_span)
	{
		const KlusterIndexPart *part = &definition->parts[codec->count];
		KlusterEncoder *encoder = codec->kind == KLUSTER_SPAN && is_like_btree(definition->method)
									  ? kluster_span_encoder(part)
									  : NULL;

		has_span = encoder != NULL;
		if (!has_span && (encoder = part_encoder(definition->method, part, purpose)) == NULL)
			break;
		is_exact = is_exact && encoder->is_exact && !encoder->is_volatile;
		codec->encoders[codec->count++] = encoder;
	}
	if (codec->kind == KLUSTER_DIGEST)
		codec->is_useful = codec->count == definition->count && is_exact;
	else if (codec->kind == KLUSTER_SPAN)
		codec->is_useful = has_span;
	else
		codec->is_useful = codec->count > 0 && codec->encoders[0]->encode != NULL;
}

void
kluster_encode_part(StringInfo out, const KlusterIndexPart *part, KlusterEncoder *encoder, Datum value,
					bool is_null)
{
	int start = out->len + 1;

	if (is_null)
	{
		appendStringInfoChar(out, part->has_nulls_first ? KLUSTER_NULL_FIRST : KLUSTER_NULL_LAST);
		return;
	}
	appendStringInfoChar(out, KLUSTER_NOT_NULL);
	kluster_encode(out, encoder, value);
	if (part->is_descending)
		kluster_invert(out, start);
}

/* Replaces all from the byte `kept` on by the beginning of the SHA-256 of the whole. */
static void
end_with_hash(StringInfo key, int kept, int length)
{
	pg_cryptohash_ctx *hash = pg_cryptohash_create(PG_SHA256);
	uint8 digest[PG_SHA256_DIGEST_LENGTH];

	if (pg_cryptohash_init(hash) < 0 || pg_cryptohash_update(hash, (uint8 *) key->data, key->len) < 0 ||
		pg_cryptohash_final(hash, digest, sizeof(digest)) < 0)
		elog(ERROR, "cannot compute SHA-256 for an index: %s", pg_cryptohash_error(hash));
	pg_cryptohash_free(hash);
	key->len = kept;
	appendBinaryStringInfo(key, (char *) digest, length - kept);
}

void
kluster_shorten_key(StringInfo key)
{
	if (key->len > KLUSTER_ORDERED_BYTES)
		end_with_hash(key, KLUSTER_ORDERED_BYTES, KLUSTER_KEY_BYTES);
}

/* NULL for a row without a digest. */
StringInfo
kluster_key_of_row(KlusterIndexCodec *codec, const Datum *values, const bool *nulls)
{
	static const KlusterIndexPart ascending = {0};
	bool is_digest = codec->kind == KLUSTER_DIGEST;
	StringInfo key = makeStringInfo();

	if (values == NULL)
		return is_digest ? NULL : key;
	for (int i = 0; i < codec->count; i++)
	{
		if (is_digest && nulls[i] && !codec->definition->nulls_not_distinct)
			return NULL;
		kluster_encode_part(key, is_digest ? &ascending : &codec->definition->parts[i], codec->encoders[i],
							values[i], nulls[i]);
	}
	if (is_digest)
		end_with_hash(key, 0, KLUSTER_DIGEST_BYTES);
	else
		kluster_shorten_key(key);
	return key;
}
