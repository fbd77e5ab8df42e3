/*
 * deferrable_key.h: constraints that the compute node checks, because MySQL cannot.
 *
 * - Primary keys and unique constraints that are DEFERRABLE: PostgreSQL checks them at the end of a statement or at the
 *   commit, MySQL checks a unique key after each row. So MySQL has an ordinary index instead.
 * - Unique indexes for whose equality there is no digest, as with a collation that is not deterministic.
 * - Exclusion constraints.
 * - Unique indexes of partitions whose values must not be in other partitions either (global_key.h).
 *
 * constraints/conflict_check.h checks them.
 */
#ifndef KLUSTER_DEFERRABLE_KEY_H
#define KLUSTER_DEFERRABLE_KEY_H

#include "postgres.h"

#include "access/attnum.h"
#include "nodes/bitmapset.h"
#include "nodes/pg_list.h"
#include "utils/relcache.h"

typedef struct KlusterDeferrableKey
{
	Oid constraint; /* InvalidOid for a unique index without one */
	Oid index;
	char *name; /* of the index */
	bool deferrable;
	bool excludes;		  /* an exclusion constraint */
	bool has_expressions; /* or a condition, or NULLS NOT DISTINCT */
	int count;
	AttrNumber *columns;	 /* also those in its expressions and its condition */
	Bitmapset *watched;		 /* these and the primary key: a change of one needs a check (conflict_check.h) */
	bool deferred;			 /* unless SET CONSTRAINTS says otherwise */
	Oid global;				 /* kluster_global_index() */
	bool is_unique_at_shard; /* so only the other partitions are left to check */
} KlusterDeferrableKey;

/* The KlusterDeferrableKeys of a table whose MySQL table is managed; NIL for other tables. */
extern List *kluster_deferrable_keys(Relation relation);

/* Does one of them watch any of these columns? `columns`: attribute numbers, without an offset. */
extern bool kluster_has_deferrable_key_on(Relation relation, const Bitmapset *columns);

#endif
