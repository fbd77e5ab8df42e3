/*
 * table_size.h: how large tables are on their shards.
 */
#ifndef KLUSTER_TABLE_SIZE_H
#define KLUSTER_TABLE_SIZE_H

#include "postgres.h"

#include "table/table_shape.h"

/* Do these tables together have more than kluster.small_table_rows rows, or as much data? `places`: of KlusterTableShape. */
extern bool kluster_are_large(const List *places);

/* The same for one table. */
extern bool kluster_is_large(const KlusterTableShape *place);

/* The estimate of the shard. */
extern uint64 kluster_estimated_rows(const KlusterTableShape *place);

/* Those with at least so many rows, by the same estimate. Tables in one database of a shard share a request. */
extern List *kluster_tables_with_rows(const List *places, uint64 least);

#endif
