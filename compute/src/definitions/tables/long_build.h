/*
 * long_build.h: indexes that a shard must not build with one statement.
 *
 * A replica repeats a statement after its primary has finished it, and applies nothing else meanwhile. A failover or a promotion
 * would have to wait for that. So such an index gets its entries in small transactions.
 */
#ifndef KLUSTER_LONG_BUILD_H
#define KLUSTER_LONG_BUILD_H

#include "postgres.h"

#include "table/table_shape.h"

/* A copy takes about ten times as long as a build. So where others would wait for it, a failover may wait ten times as long too. */
#define KLUSTER_LOCKED_WEIGHT 0.1

/* Would the shard have to read all rows for an index? The indexes of new foreign keys in MySQL do not count. */
extern bool kluster_builds_index(const KlusterTableShape *before, const KlusterTableShape *after);

/*
 * Is it so for any of the tables? Each row counts `weight` times. False if one of them has triggers in MySQL, because it can be neither
 * copied nor filled.
 */
extern bool kluster_is_long_build(const List *places, double weight);

/* Does this transaction lock the table against readers, or will it for DDL after its changes of rows? Only then is a copy not online. */
extern bool kluster_keeps_readers_out(Oid relid);

#endif
