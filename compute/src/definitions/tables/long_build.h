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

/* `entries`: those of the index for one row. False for a table with triggers in MySQL, which can be neither copied nor filled. */
extern bool kluster_is_long_build(const KlusterTableShape *place, int entries);

#endif
