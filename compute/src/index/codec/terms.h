/*
 * terms.h: the JSON array of numbers that stands for a row in a GIN index, and the conditions that search it.
 */
#ifndef KLUSTER_TERMS_H
#define KLUSTER_TERMS_H

#include "postgres.h"

#include "index/codec/codec.h"

/*
 * What the multi-valued index contains for a column. The term 0 means "not computed". It is not the default of the column, because
 * MySQL copies the table to add a JSON column with a default.
 */
#define KLUSTER_INDEXED_TERMS "IFNULL(%s, JSON_ARRAY(0))"

/* Shorter values seldom have a signature. */
#define KLUSTER_LONG_DOCUMENT_BYTES 500

extern void kluster_prepare_terms(KlusterIndexCodec *codec);

/* The most numbers that a row may have for this index. */
extern int kluster_share_of_terms(const KlusterIndexDefinition *definition);

extern void
kluster_append_terms(StringInfo out, KlusterIndexCodec *codec, const Datum *values, const bool *nulls);

extern bool
kluster_are_right_terms(KlusterIndexCodec *codec, const char *stored, const Datum *values, const bool *nulls);

/* Includes the rows that are not computed. */
extern void kluster_append_term_search(StringInfo out, KlusterIndexCodec *codec, const char *column,
									   const ScanKeyData *keys, int count);

#endif
