/*
 * envelope.c: encrypts an answer for the process that has asked. An envelope is the public key of its sender, and the sealed text.
 */
#include "postgres.h"

#include <openssl/evp.h>

#include "activity/sessions/envelope.h"
#include "definitions/statistics/seal.h"

KlusterKeyPair
kluster_new_key_pair(void)
{
	KlusterKeyPair pair;
	size_t length = KLUSTER_KEY_BYTES;
	EVP_PKEY *key = pg_strong_random(pair.secret, KLUSTER_KEY_BYTES)
						? EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, NULL, pair.secret, KLUSTER_KEY_BYTES)
						: NULL;
	bool done = key != NULL && EVP_PKEY_get_raw_public_key(key, pair.shown, &length) == 1;

	EVP_PKEY_free(key);
	if (!done)
		elog(ERROR, "cannot make a key for the answers of other compute nodes");
	return pair;
}

/* The secret that both sides compute. */
static bool
agree(const KlusterKeyPair *pair, const unsigned char *shown, char *secret)
{
	EVP_PKEY *own = EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, NULL, pair->secret, KLUSTER_KEY_BYTES);
	EVP_PKEY *other = EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, NULL, shown, KLUSTER_KEY_BYTES);
	EVP_PKEY_CTX *context = own == NULL || other == NULL ? NULL : EVP_PKEY_CTX_new(own, NULL);
	size_t length = KLUSTER_KEY_BYTES;
	bool done = context != NULL && EVP_PKEY_derive_init(context) == 1 &&
				EVP_PKEY_derive_set_peer(context, other) == 1 &&
				EVP_PKEY_derive(context, (unsigned char *) secret, &length) == 1;

	EVP_PKEY_CTX_free(context);
	EVP_PKEY_free(other);
	EVP_PKEY_free(own);
	return done;
}

StringInfo
kluster_close_envelope(const StringInfoData *plain, const unsigned char *addressee)
{
	KlusterKeyPair pair = kluster_new_key_pair();
	StringInfo envelope = makeStringInfo();
	char secret[KLUSTER_KEY_BYTES];
	StringInfo sealed;

	if (!agree(&pair, addressee, secret))
		elog(ERROR, "cannot encrypt an answer for another compute node");
	sealed = kluster_seal_with(plain, secret, sizeof(secret));
	appendBinaryStringInfo(envelope, (const char *) pair.shown, KLUSTER_KEY_BYTES);
	appendBinaryStringInfo(envelope, sealed->data, sealed->len);
	return envelope;
}

StringInfo
kluster_open_envelope(const StringInfoData *envelope, const KlusterKeyPair *own)
{
	char secret[KLUSTER_KEY_BYTES];
	StringInfoData sealed;

	if (envelope->len < KLUSTER_KEY_BYTES || !agree(own, (const unsigned char *) envelope->data, secret))
		return NULL;
	sealed = (StringInfoData){.data = envelope->data + KLUSTER_KEY_BYTES,
							  .len = envelope->len - KLUSTER_KEY_BYTES};
	return kluster_unseal_with(&sealed, secret, sizeof(secret));
}
