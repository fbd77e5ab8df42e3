/*
 * exclusion.h: exclusion constraints in the catalogs, such as EXCLUDE USING gist (room WITH =, during WITH &&).
 *
 * Rows can only conflict if they are equal in the columns with the operator "=". If a shard can compare these columns,
 * it has an ordinary index on them, so that the check of a row needs to read and lock only the rows with its values
 * (constraints/conflict_search.h).
 */
#ifndef KLUSTER_EXCLUSION_H
#define KLUSTER_EXCLUSION_H

#include "postgres.h"

#include "utils/relcache.h"

/* Is it a column of the exclusion constraint that must be equal for a conflict, and that a shard can compare? */
extern bool kluster_must_be_equal(Relation index, int position);

/* Is there such a column? */
extern bool kluster_has_equal_columns(Relation index);

#endif
