/*
 * gin_class.h: asks an operator class of GIN for the keys of values and of queries, and turns them into terms.
 *
 * A term is a hash of KLUSTER_TERM_BITS bits of the position of a part and of a key.
 */
#ifndef KLUSTER_GIN_CLASS_H
#define KLUSTER_GIN_CLASS_H

#include "postgres.h"

#include "index/codec/codec.h"

#define KLUSTER_TERM_BITS 29

/*
 * For one index in a row. InnoDB compares only the first 3,072 bytes of the old and the new array, which has 12 bytes for a value. If an UPDATE changes nothing
 * else, the index keeps the old values, and nothing reports it.
 */
#define KLUSTER_MOST_TERMS 240

typedef struct KlusterGinClass KlusterGinClass;

/*
 * Lists of integers. A row has its full terms if there is room for them. Otherwise it is crowded, and has only the plain ones: one for
 * each key. The full terms also have the beginnings of words, or pairs of trigrams.
 */
typedef struct KlusterTerms
{
	List *full;
	List *plain;
} KlusterTerms;

/* A row can only match if it has one of these terms. */
typedef struct KlusterNeed
{
	KlusterTerms terms;
	bool takes_crowded; /* or if it is crowded */
} KlusterNeed;

/* The class of GIN that serves a class of this method; InvalidOid if there is none. */
extern Oid kluster_gin_class_for(Oid method, Oid class);

/* NULL if the part has no terms. `encoder` gets that of the keys. */
extern KlusterGinClass *
kluster_gin_class(const KlusterIndexDefinition *definition, int position, KlusterEncoder **encoder);

extern bool kluster_narrows_terms(const KlusterGinClass *class, Oid operator);

/* Appends those of a value. */
extern void kluster_extract_terms(KlusterGinClass *class, Datum value, KlusterTerms *terms);

/* What a row needs to satisfy `part OPERATOR query`: a list of KlusterNeed. */
extern List *kluster_needs_of(KlusterGinClass *class, Oid operator, Datum query);

#endif
