/*
 * analyze.h: ANALYZE of tables on shards.
 */
#ifndef KLUSTER_ANALYZE_H
#define KLUSTER_ANALYZE_H

#include "postgres.h"

#include "foreign/fdwapi.h"

/* Set in the process that takes samples by itself. It also publishes the statistics itself. */
extern bool kluster_analyzes_in_background;

extern bool kluster_analyze(Relation relation, AcquireSampleRowsFunc *function, BlockNumber *pages);

#endif
