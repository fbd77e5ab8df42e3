/*
 * reference_batch.h: locks the referenced rows for many values of a foreign key in one request.
 */
#ifndef KLUSTER_REFERENCE_BATCH_H
#define KLUSTER_REFERENCE_BATCH_H

#include "postgres.h"

#include "constraints/reference.h"

typedef struct KlusterReferenceBatch KlusterReferenceBatch;

/* NULL unless the values are those of referencing rows, and one shard finds them by a unique key. */
extern KlusterReferenceBatch *kluster_begin_reference_batch(const KlusterReference *reference);

/* Has each of the KlusterKeyRows, which have no NULL, its referenced row? Leaves garbage in the current memory context. */
extern bool kluster_lock_all_referenced(const KlusterReferenceBatch *batch, const List *rows);

#endif
