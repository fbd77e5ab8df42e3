/*
 * index_check.h: compares index columns with their rows while others write, and repairs them.
 *
 * They differ only if a program has written to a shard directly, or a compute node with another version of a collation has.
 */
#ifndef KLUSTER_INDEX_CHECK_H
#define KLUSTER_INDEX_CHECK_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Numbers of rows. */
typedef struct KlusterIndexFinding
{
	Oid index;
	int64 missing;
	int64 wrong;
	int64 duplicates; /* cannot be repaired, because they violate the index */
} KlusterIndexFinding;

/* A finding for each index of a managed table whose columns this server can compute. The caller has locked the table. */
extern List *kluster_check_index_columns(Oid relid, bool repairs, bool only_missing);

/* Is nothing to be found, neither in the committed rows nor in those of this transaction? */
extern bool kluster_has_right_entries(Oid relid);

#endif
