/*
 * long_build.h: indexes that a shard must not build with one statement.
 *
 * A replica repeats a statement after its primary has finished it, and applies nothing else meanwhile. A failover or a promotion
 * would have to wait for that. So such an index gets its entries in small transactions.
 *
 * A copy of the table takes many times as long as a build. So it is made only by statements that keep nobody waiting meanwhile.
 */
#ifndef KLUSTER_LONG_BUILD_H
#define KLUSTER_LONG_BUILD_H

#include "postgres.h"

#include "table/table_shape.h"

/* Would the shard have to read all rows for an index? The indexes of new foreign keys in MySQL do not count. */
extern bool kluster_builds_index(const KlusterTableShape *before, const KlusterTableShape *after);

/*
 * Is it so for any of the tables? Each row counts `weight` times. False if one of them has triggers in MySQL, because it can be neither
 * copied nor filled.
 */
extern bool kluster_is_long_build(const List *places, double weight);

#endif
