/*
 * grouping.h: the work of a shard for groups and aggregates, and the faster of its two ways to form groups.
 */
#ifndef KLUSTER_GROUPING_H
#define KLUSTER_GROUPING_H

#include "postgres.h"

#include "read/deparse.h"

/* What the groups add to the work for their rows, counted like rows that are read. `info` has `below`, `groups` and `targets`. */
extern double kluster_grouping_work(const KlusterRel *info);

/* Should the shard sort the rows, instead of keeping the groups in a temporary table? */
extern bool kluster_groups_by_sorting(const KlusterDeparse *deparse, const KlusterSelect *select);

#endif
