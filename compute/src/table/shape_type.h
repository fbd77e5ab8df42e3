/*
 * shape_type.h: the possible type changes of a column with values.
 */
#ifndef KLUSTER_SHAPE_TYPE_H
#define KLUSTER_SHAPE_TYPE_H

#include "postgres.h"

#include "table/table_shape.h"

/* Can MySQL compute the cast of the stored values? Otherwise the table must be rewritten. */
extern bool kluster_shard_converts(const KlusterColumnShape *from, const KlusterColumnShape *to);

/*
 * Refuses type changes for which MySQL would compute a different value than PostgreSQL, or which cannot be
 * rolled back.
 */
extern void kluster_check_type_changes(const KlusterTableShape *before, KlusterTableShape *after);

/*
 * Do the shards store the values as text that may be invalid for the new type? Then all rows must be read
 * once. `before` and `after` are types of PostgreSQL.
 */
extern bool kluster_needs_reading(Oid before, Oid after);

#endif
