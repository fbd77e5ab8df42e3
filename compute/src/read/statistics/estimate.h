/*
 * estimate.h: the number of rows in a table.
 */
#ifndef KLUSTER_ESTIMATE_H
#define KLUSTER_ESTIMATE_H

#include "postgres.h"

#include "table/options.h"

/* For plans; at least 1. It seldom needs a round trip. */
extern double kluster_table_rows(Oid relation, const KlusterTable *table);

/* Asks for InnoDB's estimate, which follows every change, also before its commit. */
extern double kluster_rows_at_shard(const KlusterTable *table);

/* Reads up to so many rows, and one more. */
extern bool kluster_has_more_rows(const KlusterTable *table, int64 rows);

/* Do two estimates differ by more than their errors explain, and by more than autovacuum_analyze_threshold? */
extern bool kluster_sizes_differ(double one, double other);

#endif
