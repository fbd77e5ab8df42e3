/*
 * seal.c: encrypts statistics (see seal.h).
 *
 * PostgreSQL offers extensions no cipher, only HMAC. This is the SIV construction with HMAC-SHA-256 as its pseudorandom function: the
 * tag of the text comes first, and is the nonce of a key stream in counter mode.
 */
#include "postgres.h"

#include "common/hmac.h"
#include "common/pg_lzcompress.h"
#include "common/sha2.h"
#include "libpq/pqformat.h"
#include "port/pg_bswap.h"

#include "definitions/statistics/seal.h"
#include "topology/topology.h"

#define TAG_LENGTH PG_SHA256_DIGEST_LENGTH

typedef struct Digest
{
	uint8 bytes[TAG_LENGTH];
} Digest;

static Digest
hmac(const void *key, size_t key_length, const void *text, size_t length)
{
	pg_hmac_ctx *state = pg_hmac_create(PG_SHA256);
	Digest digest;

	if (state == NULL || pg_hmac_init(state, key, key_length) < 0 ||
		pg_hmac_update(state, text, length) < 0 || pg_hmac_final(state, digest.bytes, TAG_LENGTH) < 0)
		elog(ERROR, "cannot encrypt or decrypt statistics: %s", pg_hmac_error(state));
	pg_hmac_free(state);
	return digest;
}

static Digest
key_for(const char *purpose)
{
	const char *password = kluster_topology()->password;

	return hmac(password, strlen(password), purpose, strlen(purpose));
}

static Digest
tag_of(const char *text, int length)
{
	Digest key = key_for("kluster statistics: tag");

	return hmac(key.bytes, TAG_LENGTH, text, length);
}

static void
add_key_stream(char *text, int length, const Digest *tag)
{
	Digest key = key_for("kluster statistics: key stream");
	Digest stream_key = hmac(key.bytes, TAG_LENGTH, tag->bytes, TAG_LENGTH);

	for (int at = 0; at < length; at += TAG_LENGTH)
	{
		uint32 counter = pg_hton32(at / TAG_LENGTH);
		Digest block = hmac(stream_key.bytes, TAG_LENGTH, &counter, sizeof(counter));

		for (int i = 0; i < Min(TAG_LENGTH, length - at); i++)
			text[at + i] = (char) (text[at + i] ^ block.bytes[i]);
	}
}

/* The time tells nothing about where they differ. */
static bool
are_equal(const Digest *one, const Digest *other)
{
	int difference = 0;

	for (int i = 0; i < TAG_LENGTH; i++)
		difference |= one->bytes[i] ^ other->bytes[i];
	return difference == 0;
}

StringInfo
kluster_seal(const StringInfoData *plain)
{
	char *compressed = palloc(PGLZ_MAX_OUTPUT(plain->len));
	int length = pglz_compress(plain->data, plain->len, compressed, PGLZ_strategy_always);
	StringInfo sealed = makeStringInfo();
	Digest tag = {0};

	appendBinaryStringInfo(sealed, (char *) tag.bytes, TAG_LENGTH);
	pq_sendint32(sealed, length < 0 ? 0 : plain->len);
	appendBinaryStringInfo(sealed, length < 0 ? plain->data : compressed, length < 0 ? plain->len : length);
	tag = tag_of(sealed->data + TAG_LENGTH, sealed->len - TAG_LENGTH);
	memcpy(sealed->data, tag.bytes, TAG_LENGTH);
	add_key_stream(sealed->data + TAG_LENGTH, sealed->len - TAG_LENGTH, &tag);
	return sealed;
}

StringInfo
kluster_unseal(const StringInfoData *sealed)
{
	StringInfo text = makeStringInfo();
	StringInfo plain = makeStringInfo();
	Digest tag;
	Digest expected;
	int length;

	if (sealed->len < TAG_LENGTH)
		return NULL;
	memcpy(tag.bytes, sealed->data, TAG_LENGTH);
	appendBinaryStringInfo(text, sealed->data + TAG_LENGTH, sealed->len - TAG_LENGTH);
	add_key_stream(text->data, text->len, &tag);
	expected = tag_of(text->data, text->len);
	if (!are_equal(&tag, &expected))
		return NULL;
	length = (int) pq_getmsgint(text, sizeof(int32));
	if (length == 0)
		return text;
	enlargeStringInfo(plain, length);
	plain->len =
		pglz_decompress(text->data + text->cursor, text->len - text->cursor, plain->data, length, true);
	return plain->len == length ? plain : NULL;
}
