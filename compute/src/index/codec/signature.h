/*
 * signature.h: a Bloom filter of the terms of a row that has far too many for its index.
 *
 * Every search reads such a row, but the shard returns few that do not match. The filter is the end of the row's array of numbers. Its
 * words are negative, so no search looks them up, and earlier versions pass them over.
 */
#ifndef KLUSTER_SIGNATURE_H
#define KLUSTER_SIGNATURE_H

#include "postgres.h"

#include "lib/stringinfo.h"
#include "nodes/pg_list.h"

/* The position of its first word in the array. */
#define KLUSTER_SIGNATURE_START 3

/* So many words, or NIL if they would rule out too little. */
extern List *kluster_signature(const List *terms, int words);

/* Can a row with this array have the term? True without a signature. */
extern bool kluster_signature_admits(const List *numbers, int term);

/* The condition for rows that have one. */
extern char *kluster_signed_row_text(const char *column);

/* A condition and " AND ", for rows that have a term of each of these lists. May append nothing. */
extern void kluster_append_signature_filter(StringInfo out, const char *column, const List *choices);

#endif
