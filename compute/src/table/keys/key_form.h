/*
 * key_form.h: which index columns an index gets (index/index_column.h), and who enforces a unique one.
 *
 * The choice depends on the other keys of the table and on its size, so it is made once. Afterwards everything follows from the
 * columns that the index has got.
 */
#ifndef KLUSTER_KEY_FORM_H
#define KLUSTER_KEY_FORM_H

#include "postgres.h"

#include "table/table_shape.h"

typedef enum KlusterEnforcer
{
	KLUSTER_BY_NOBODY,		/* neither unique nor an exclusion constraint */
	KLUSTER_BY_SHARD_KEY,	/* a unique key of MySQL with the name of the index, or its primary key */
	KLUSTER_BY_DIGEST,		/* the unique key on an index column */
	KLUSTER_BY_COMPUTE_NODE /* deferrable_key.h */
} KlusterEnforcer;

extern KlusterEnforcer kluster_enforcer(Relation index);

/* Does the shard have the complete values of this unique index, which may be deferrable? Not for earlier indexes. */
extern bool kluster_has_complete_key(Relation index);

/* Is this part a column whose values are equal for the index only if they are equal for a shard? */
extern bool kluster_is_exact_part(Relation index, int position);

/*
 * The integers of KlusterIndexKind for an index that is in the catalogs. `stored`: the table as its shards have it, perhaps with
 * this index; NULL for a new table. `is_large`: it should not be copied.
 */
extern List *kluster_wanted_kinds(Relation index, const KlusterTableShape *stored, bool is_large);

/* Can the shard have an index for this new foreign key? */
extern bool kluster_has_room_for_foreign_key(Relation table, Oid constraint);

#endif
