/* reference_later.h: keeps the values of deferred foreign keys for the commit. As in PostgreSQL, they lock nothing before. */
#ifndef KLUSTER_REFERENCE_LATER_H
#define KLUSTER_REFERENCE_LATER_H

#include "postgres.h"

#include "nodes/execnodes.h"

#include "constraints/reference.h"

typedef struct KlusterLaterValues KlusterLaterValues;

/* `later`: the result for the previous value of this statement and key; NULL for the first. */
extern KlusterLaterValues *kluster_put_value_off(KlusterLaterValues *later, const KlusterReference *reference,
												 const KlusterKeyRow *row, const EState *estate);

#endif
