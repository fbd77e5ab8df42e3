/*
 * called_shards.h: the shards that the STABLE functions of a statement may read.
 *
 * It is a forecast from the words of their bodies (reliance.h), which rather names too many.
 */
#ifndef KLUSTER_CALLED_SHARDS_H
#define KLUSTER_CALLED_SHARDS_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "read/calls.h"

/* Their ids, as OIDs. */
extern List *kluster_called_shards(KlusterCalls calls);

#endif
