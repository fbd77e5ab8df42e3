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
	bool has_key_lock;
	char *lock;		  /* a condition that takes FOR KEY SHARE if this needs no wait */
	bool needs_entry; /* in a unique key, whose columns other programs change without KLUSTER_KEY_LOCK */
} KlusterKeyEnd;

/* The table, or those of its partitions that can have the values, which must not be NULL. Locks them. NIL: there is no telling. */
extern List *kluster_tables_with_value(const KlusterReference *reference, const KlusterKeyRow *row);

/* For one of these tables; NULL if its shard cannot find the values by itself. Valid until the next call. */
extern const KlusterKeyEnd *kluster_key_end(const KlusterReference *reference, Oid relid);

#endif
