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

typedef struct KlusterGinClass KlusterGinClass;

/* A row can only match if it has one of these terms. */
typedef struct KlusterNeed
{
	List *terms;
	bool has_prefix; /* one of them stands for the beginning of a word */
} KlusterNeed;

/* The class of GIN that serves a class of this method; InvalidOid if there is none. */
extern Oid kluster_gin_class_for(Oid method, Oid class);

/* NULL if the part has no terms. `encoder` gets that of the keys. */
extern KlusterGinClass *
kluster_gin_class(const KlusterIndexDefinition *definition, int position, KlusterEncoder **encoder);

extern bool kluster_narrows_terms(const KlusterGinClass *class, Oid operator);

/* Appends to lists of integers. */
extern void kluster_extract_terms(KlusterGinClass *class, Datum value, List **terms, List **prefixes);

/* What a row needs to satisfy `part OPERATOR query`: a list of KlusterNeed. */
extern List *kluster_needs_of(KlusterGinClass *class, Oid operator, Datum query);

#endif
