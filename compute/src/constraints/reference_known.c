/* reference_known.c: values of foreign keys that need no further request in this transaction. */
#include "postgres.h"

#include "utils/memutils.h"

#include "constraints/reference_known.h"
#include "remote/connections/footprint.h"

#define MOST_VALUES 100000

/* By `at_referenced`; NULL: none. */
static HTAB *known[2];
static uint64 known_in = 0;

void
kluster_forget_known_values(bool at_referenced)
{
	hash_destroy(known[at_referenced]);
	known[at_referenced] = NULL;
}

static HTAB *
current_values(bool at_referenced)
{
	if (known_in != kluster_branch_epoch)
	{
		kluster_forget_known_values(false);
		kluster_forget_known_values(true);
	}
	known_in = kluster_branch_epoch;
	return known[at_referenced];
}

KlusterRowDigest
kluster_value_digest(const KlusterReference *reference, const KlusterKeyRow *row)
{
	StringInfoData bytes;
	KlusterRowDigest digest;

	initStringInfo(&bytes);
	appendBinaryStringInfo(&bytes, (const char *) &reference->constraint, sizeof(Oid));
	kluster_pack_key_row(&bytes, reference, row);
	digest = kluster_row_digest(bytes.data, bytes.len);
	pfree(bytes.data);
	return digest;
}

bool
kluster_is_known_value(const KlusterReference *reference, const KlusterKeyRow *row)
{
	HTAB *values = current_values(reference->at_referenced);
	KlusterRowDigest digest;

	if (values == NULL)
		return false;
	digest = kluster_value_digest(reference, row);
	return hash_search(values, &digest, HASH_FIND, NULL) != NULL;
}

void
kluster_note_known_value(bool at_referenced, KlusterRowDigest value)
{
	HASHCTL control = {.keysize = sizeof(value), .entrysize = sizeof(value)};

	if (current_values(at_referenced) == NULL)
		known[at_referenced] = hash_create("kluster known values", 16, &control, HASH_ELEM | HASH_BLOBS);
	(void) hash_search(known[at_referenced], &value, HASH_ENTER, NULL);
}

void
kluster_trim_known_values(void)
{
	for (int end = 0; end < lengthof(known); end++)
		if (known[end] != NULL && hash_get_num_entries(known[end]) >= MOST_VALUES)
			kluster_forget_known_values(end);
}
