/*
 * recent_digests.h: the values from which the last digests were computed.
 *
 * For a duplicate, MySQL shows only the beginning of the digest, and a statement can have many rows. PostgreSQL shows the values.
 */
#ifndef KLUSTER_RECENT_DIGESTS_H
#define KLUSTER_RECENT_DIGESTS_H

#include "postgres.h"

#include "index/index_column.h"

typedef struct KlusterRecentDigests KlusterRecentDigests;

/* They are known as long as the current memory context exists. */
extern KlusterRecentDigests *kluster_begin_recent_digests(const KlusterIndexColumn *column);

/* `literal`: as kluster_append_entry() has written it. */
extern void
kluster_note_digest(KlusterRecentDigests *recent, const char *literal, Datum *values, bool *nulls);

/* Finds the last row whose digest MySQL shows as `shown` for the key with this name. */
extern bool kluster_find_digest(const char *name, const char *shown, Datum *values, bool *nulls);

#endif
