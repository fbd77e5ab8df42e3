/*
 * merge.h: starts the scans below a MergeAppend on all shards at once. PostgreSQL would wait for the first row of each, before it
 * starts the next one.
 */
#ifndef KLUSTER_MERGE_H
#define KLUSTER_MERGE_H

#include "postgres.h"

#include "nodes/execnodes.h"

/* For a query whose nodes are ready: tells the scans their MergeAppend. */
extern void kluster_find_merges(PlanState *top);

/* Call it when the first of its scans is read. */
extern void kluster_start_merge(MergeAppendState *merge);

#endif
