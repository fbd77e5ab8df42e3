/*
 * key_column.h: the columns of a scan on which its statement can get a further condition at execution (key_filter.h).
 */
#ifndef KLUSTER_KEY_COLUMN_H
#define KLUSTER_KEY_COLUMN_H

#include "postgres.h"

#include "read/deparse.h"

typedef struct KlusterKeyColumn
{
	const char *text; /* in the statement; as it is stored, so with stand-ins */
	Oid relid;
	AttrNumber number;
	double tuples; /* of its table */
} KlusterKeyColumn;

/* An item for the plan. `attributes`: where the targets of the statement go in the scan tuple. */
extern List *kluster_plan_key_columns(const KlusterDeparse *deparse, const KlusterSelect *select,
									  const Path *path, const List *attributes);

/* False if this attribute of the scan tuple is no such column. */
extern bool kluster_find_key_column(const ForeignScan *plan, AttrNumber attribute, KlusterKeyColumn *column);

/* Estimates of its different values: in its table, and in all partitions of which this is one. */
extern double kluster_values_of_column(const KlusterKeyColumn *column);
extern double kluster_values_of_all_partitions(const KlusterKeyColumn *column, int partitions);

/* What the bounds of its partition demand of the column, which is varno 1 in them. NIL: nothing that is known. */
extern List *kluster_bounds_of_column(const KlusterKeyColumn *column);

#endif
