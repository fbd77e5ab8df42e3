/*
 * row_digest.c: remembers which rows a statement has changed.
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "utils/memutils.h"

#include "read/row_digest.h"

HTAB *
kluster_make_digests(void)
{
	HASHCTL control = {.keysize = sizeof(KlusterRowDigest),
					   .entrysize = sizeof(KlusterRowDigest),
					   .hcxt = CurrentMemoryContext};

	return hash_create("kluster changed rows", 1024, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
}

KlusterRowDigest
kluster_row_digest(const char *text, int length)
{
	KlusterRowDigest digest = {
		.high = DatumGetUInt64(hash_any_extended((const unsigned char *) text, length, 1)),
		.low = DatumGetUInt64(hash_any_extended((const unsigned char *) text, length, 2)),
	};

	return digest;
}

bool
kluster_is_noted(HTAB *digests, const char *text, int length)
{
	KlusterRowDigest digest = kluster_row_digest(text, length);

	return hash_search(digests, &digest, HASH_FIND, NULL) != NULL;
}

bool
kluster_note(HTAB *digests, const char *text, int length)
{
	KlusterRowDigest digest = kluster_row_digest(text, length);
	bool found;

	(void) hash_search(digests, &digest, HASH_ENTER, &found);
	return !found;
}
