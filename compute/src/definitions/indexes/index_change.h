/*
 * index_change.h: adds and drops index columns on the shards.
 *
 * A new column is added, filled and then indexed, while nobody can write to the table. A statement that lets others write gets
 * its columns from a copy of the table instead (rewrite_online.h). A column is dropped at the commit, so a rollback takes a moment.
 */
#ifndef KLUSTER_INDEX_CHANGE_H
#define KLUSTER_INDEX_CHANGE_H

#include "postgres.h"

#include "table/table_shape.h"

/* For two lists of shapes. Call it when the shards have all other columns of the new ones. */
extern void kluster_change_index_columns(const List *befores, const List *afters);

/* Has the running statement given a table, or one of its partitions, a column that the shards do not have yet? */
extern bool kluster_adds_index_columns(void);

#endif
