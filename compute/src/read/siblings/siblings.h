/*
 * siblings.h: the scans of partitions below one Append or MergeAppend, which start at the same time.
 *
 * If all have little work, they share a request for each shard (remote/statements/together.h). Otherwise they take turns: below an Append as async.c lets them, and below
 * a MergeAppend in rounds over all shards. PostgreSQL would wait for the first row of each, before it starts the next one.
 */
#ifndef KLUSTER_SIBLINGS_H
#define KLUSTER_SIBLINGS_H

#include "postgres.h"

#include "executor/execdesc.h"

/* For a query whose nodes have their lookups and key filters: tells the scans their MergeAppend and their siblings. */
extern void kluster_find_siblings(QueryDesc *query);

/* Call it when the first of its scans is read. */
extern void kluster_start_merge(MergeAppendState *merge);

#endif
