/*
 * ddl_fill.h: new columns that get another value in each existing row, such as serial, random() or a generated column.
 *
 * The shard adds the column. Then the compute node changes the rows one by one.
 */
#ifndef KLUSTER_DDL_FILL_H
#define KLUSTER_DDL_FILL_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * Computes the values of the columns that were added. `known`: the KlusterKnown of the tables, from before the statement.
 * `adds_keys`: the shard must create keys afterwards, which it cannot do while rows are changed.
 */
extern void kluster_fill_new_columns(const List *known, bool adds_keys);

#endif
