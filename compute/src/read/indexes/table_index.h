/*
 * table_index.h: the indexes of a sharded table, as the planner needs them.
 *
 * PostgreSQL leaves them out, because they have no storage here. With them it knows which values are unique, and finds the
 * statistics of expressions and the conditions that an index serves.
 */
#ifndef KLUSTER_TABLE_INDEX_H
#define KLUSTER_TABLE_INDEX_H

#include "postgres.h"

#include "nodes/pathnodes.h"

#include "index/index_column.h"

/* An index of the shard. One of PostgreSQL can have two: a native one on its own columns, and one on an index column. */
typedef struct KlusterIndex
{
	IndexOptInfo info;				  /* first, because PostgreSQL's paths point to it */
	const KlusterIndexColumn *column; /* NULL: it is native */
	const char *name;				  /* on the shard; NULL: not known */
	bool is_primary;
	bool is_unique;
	int parts;			 /* how many of the first parts it has */
	Bitmapset *prefixes; /* positions of parts of which it has only the beginning, and so no order */
	bool has_sort_key;	 /* beside this native index */
	bool is_descending[INDEX_MAX_KEYS];
	const struct KlusterIndex *primary; /* whose parts InnoDB appends to every index; NULL: not known */
} KlusterIndex;

/* For a table that the planner has just opened. It removes needless joins before it asks for sizes. */
extern void kluster_describe_unique_indexes(PlannerInfo *root, Oid relid, RelOptInfo *rel);

/* Tells the planner the indexes whose columns the query uses, and returns the KlusterIndexes that it can read. */
extern List *kluster_describe_indexes(PlannerInfo *root, Oid relid, RelOptInfo *rel);

#endif
