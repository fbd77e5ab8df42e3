/*
 * statistic_row.h: a row of pg_statistic in a form that other compute nodes can read.
 *
 * OIDs and the binary forms of values differ between servers, so it has names and texts.
 */
#ifndef KLUSTER_STATISTIC_ROW_H
#define KLUSTER_STATISTIC_ROW_H

#include "postgres.h"

#include "access/htup.h"
#include "lib/stringinfo.h"
#include "utils/relcache.h"

/* Bytes with their length. */
extern void kluster_put_bytes(StringInfo out, const char *bytes, int length);
extern StringInfo kluster_get_bytes(StringInfo in);

static inline void
kluster_put_text(StringInfo out, const char *text)
{
	kluster_put_bytes(out, text, (int) strlen(text));
}

/* `catalog`: pg_statistic. Without `has_values`, it keeps only the share of NULLs, the width and the number of distinct values. */
extern void kluster_put_statistic(StringInfo out, Relation catalog, HeapTuple row, bool has_values);

/* The constraints of domains are checked as `owner`. */
extern HeapTuple
kluster_get_statistic(StringInfo in, Relation catalog, Oid relid, AttrNumber column, Oid owner);

#endif
