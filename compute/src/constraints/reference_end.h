/* reference_end.h: the tables at the other end of a foreign key, as their shards are asked for values (reference_probe.h). */
#ifndef KLUSTER_REFERENCE_END_H
#define KLUSTER_REFERENCE_END_H

#include "postgres.h"

#include "constraints/reference.h"
#include "types/value.h"

typedef struct KlusterKeyEnd
{
	uint32 shard;						  /* can be KLUSTER_ALL_SHARDS */
	char *table;						  /* for FROM, with the alias `s` */
	char *columns[INDEX_MAX_KEYS];		  /* quoted */
	KlusterCodec *codecs[INDEX_MAX_KEYS]; /* for the values of the changed table */

	/* Only of a referenced table. */
	char *fields; /* a select list with the whole values */
	bool has_key_lock;
	char *lock;		  /* a condition that takes FOR KEY SHARE if this needs no wait */
	bool needs_entry; /* in a unique key, whose columns other programs change without KLUSTER_KEY_LOCK */
} KlusterKeyEnd;

/* The table, or those of its partitions that can have the values, which must not be NULL; all without `row`. Locks them. NIL: there is no telling. */
extern List *kluster_tables_with_value(const KlusterReference *reference, const KlusterKeyRow *row);

/*
 * For a referenced table whose partition the values do not tell, as with a global key. Where both tables are distributed alike, the referenced
 * rows are mostly beside the changed ones. Returns that partition, locked; InvalidOid: there is none.
 */
extern Oid kluster_likely_table(const KlusterReference *reference);

/*
 * For the same: asks all shards at once, without locks. Returns for each of the KlusterKeyRows a partition that had it at some moment,
 * or InvalidOid.
 */
extern Oid *kluster_locate_values(const KlusterReference *reference, const List *rows);

/* `literals`: for each column of each value. `as_range`: MySQL must not take a single value for equalities. */
extern void kluster_append_key_rows(StringInfo sql, const KlusterKeyEnd *end, int width, const List *literals,
									bool as_range);

extern List *
kluster_add_key_literals(List *literals, const KlusterKeyEnd *end, int width, const KlusterKeyRow *row);

/* For one of these tables; NULL if its shard cannot find the values by itself. Valid until the next call. */
extern const KlusterKeyEnd *kluster_key_end(const KlusterReference *reference, Oid relid);

#endif
