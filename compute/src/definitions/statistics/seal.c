/*
 * seal.c: encrypts statistics with AES-256-GCM. A sealed text is the nonce, the tag, and the cipher text.
 */
#include "postgres.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "common/pg_lzcompress.h"
#include "libpq/pqformat.h"

#include "definitions/statistics/seal.h"
#include "topology/topology.h"

#define NONCE_BYTES 12
#define TAG_BYTES 16
#define HEAD_BYTES (NONCE_BYTES + TAG_BYTES)

/* Changes the text behind the head in place. Writes the tag, or returns false if it is wrong. */
static bool
apply_cipher(StringInfo text, const char *secret, int secret_length, bool encrypts)
{
	static const unsigned char purpose[] = "kluster statistics";
	unsigned char key[EVP_MAX_MD_SIZE];
	unsigned char *nonce = (unsigned char *) text->data;
	unsigned char *tag = nonce + NONCE_BYTES;
	unsigned char *body = nonce + HEAD_BYTES;
	EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
	int length = 0;
	bool done = cipher != NULL &&
				HMAC(EVP_sha256(), secret, secret_length, purpose, sizeof(purpose), key, NULL) != NULL &&
				EVP_CipherInit_ex(cipher, EVP_aes_256_gcm(), NULL, key, nonce, encrypts) == 1 &&
				(encrypts || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_SET_TAG, TAG_BYTES, tag) == 1) &&
				EVP_CipherUpdate(cipher, body, &length, body, text->len - HEAD_BYTES) == 1 &&
				EVP_CipherFinal_ex(cipher, body + length, &length) == 1 &&
				(!encrypts || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, TAG_BYTES, tag) == 1);

	EVP_CIPHER_CTX_free(cipher);
	return done;
}

StringInfo
kluster_seal_with(const StringInfoData *plain, const char *secret, int secret_length)
{
	char *compressed = palloc(PGLZ_MAX_OUTPUT(plain->len));
	int length = pglz_compress(plain->data, plain->len, compressed, PGLZ_strategy_always);
	StringInfo sealed = makeStringInfo();

	appendStringInfoSpaces(sealed, HEAD_BYTES);
	pq_sendint32(sealed, length < 0 ? 0 : plain->len);
	appendBinaryStringInfo(sealed, length < 0 ? plain->data : compressed, length < 0 ? plain->len : length);
	if (!pg_strong_random(sealed->data, NONCE_BYTES) || !apply_cipher(sealed, secret, secret_length, true))
		elog(ERROR, "cannot encrypt a text for the metadata server");
	return sealed;
}

StringInfo
kluster_unseal_with(const StringInfoData *sealed, const char *secret, int secret_length)
{
	StringInfo text = makeStringInfo();
	StringInfo plain = makeStringInfo();
	int length;

	appendBinaryStringInfo(text, sealed->data, sealed->len);
	if (text->len < HEAD_BYTES || !apply_cipher(text, secret, secret_length, false))
		return NULL;
	text->cursor = HEAD_BYTES;
	length = (int) pq_getmsgint(text, sizeof(int32));
	if (length == 0)
		return text;
	enlargeStringInfo(plain, length);
	plain->len =
		pglz_decompress(text->data + text->cursor, text->len - text->cursor, plain->data, length, true);
	return plain->len == length ? plain : NULL;
}

StringInfo
kluster_seal(const StringInfoData *plain)
{
	const char *password = kluster_topology()->password;

	return kluster_seal_with(plain, password, (int) strlen(password));
}

StringInfo
kluster_unseal(const StringInfoData *sealed)
{
	const char *password = kluster_topology()->password;

	return kluster_unseal_with(sealed, password, (int) strlen(password));
}
