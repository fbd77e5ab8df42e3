/*
 * deferrable_key.h: constraints that the compute node checks, because MySQL cannot.
 *
 * - Primary keys and unique constraints that are DEFERRABLE: PostgreSQL checks them at the end of a statement or at the
 *   commit, MySQL checks a unique key after each row. So MySQL has an ordinary index instead (constraints/unique_check.h).
 * - Exclusion constraints (constraints/exclusion_check.h).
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
	Oid constraint;
	Oid index;
	char *name; /* of the index, also in MySQL */
	bool deferrable;
	bool excludes;		  /* an exclusion constraint ... */
	bool has_expressions; /* ... that does not only compare columns of all rows */
	int count;
	AttrNumber *columns; /* of an exclusion constraint: also those in its expressions and its condition */
	bool deferred;		 /* unless SET CONSTRAINTS says otherwise */
} KlusterDeferrableKey;

/* The KlusterDeferrableKeys of a table whose MySQL table is managed; NIL for other tables. */
extern List *kluster_deferrable_keys(Relation relation);

/* Does one of them have any of these columns? `columns`: attribute numbers, without an offset. */
extern bool kluster_has_deferrable_key_on(Relation relation, const Bitmapset *columns);

#endif
