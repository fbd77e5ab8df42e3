/*
 * join_order.h: tells a shard in which order to join the tables of a large join.
 *
 * MySQL has no statistics of columns without an index, and takes every condition on them to keep a tenth or a third of the rows. It
 * also searches an index for each row even where hashing a small table is cheaper.
 */
#ifndef KLUSTER_JOIN_ORDER_H
#define KLUSTER_JOIN_ORDER_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* NULL if the shard had better choose the order itself. */
extern char *kluster_join_order_hint(PlannerInfo *root, RelOptInfo *join);

/*
 * For this order: a column of each table that comes before the semi or anti join with `tested`. MySQL runs a subquery as soon as it
 * has the tables that its condition names.
 */
extern List *kluster_columns_before(RelOptInfo *join, const RelOptInfo *tested);

#endif
