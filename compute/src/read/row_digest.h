/*
 * row_digest.h: remembers which rows a statement has changed, with little memory.
 */
#ifndef KLUSTER_ROW_DIGEST_H
#define KLUSTER_ROW_DIGEST_H

#include "postgres.h"

#include "utils/hsearch.h"

/* With 128 bits, two different rows practically never have the same digest. */
typedef struct KlusterRowDigest
{
	uint64 high;
	uint64 low;
} KlusterRowDigest;

extern KlusterRowDigest kluster_row_digest(const char *text, int length);

/* In the current memory context. */
extern HTAB *kluster_make_digests(void);

/* Was the row with this identifying text recorded? */
extern bool kluster_is_noted(HTAB *digests, const char *text, int length);

/* Records a row; false if it was recorded already. */
extern bool kluster_note(HTAB *digests, const char *text, int length);

#endif
