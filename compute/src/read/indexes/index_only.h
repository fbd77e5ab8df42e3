/*
 * index_only.h: aggregates over many rows whose conditions a sort key decides exactly.
 *
 * The shard sends NULL for the columns that only these conditions need, and so can stay in the index. It fetches them only for rows whose
 * keys are cut or not computed, and the compute node checks only these.
 */
#ifndef KLUSTER_INDEX_ONLY_H
#define KLUSTER_INDEX_ONLY_H

#include "postgres.h"

#include "read/deparse.h"
#include "read/indexes/route.h"

/* Like kluster_deparse_route(), but changes the targets and the `local` conditions. False, without any effect, for other scans. */
extern bool kluster_deparse_index_only(KlusterDeparse *deparse, KlusterSelect *select,
									   const KlusterRoute *route, List **local);

#endif
