/*
 * index_use.h: which conditions of a query an index of the shard serves.
 *
 * PostgreSQL's own planner finds them. So all that holds for its indexes holds here too: operator families, conditions that are
 * derived from LIKE and others, predicates, values of other tables, and the order of conditions that row security demands.
 */
#ifndef KLUSTER_INDEX_USE_H
#define KLUSTER_INDEX_USE_H

#include "postgres.h"

#include "read/indexes/table_index.h"

/* How the shard learns of a key. */
typedef enum KlusterKeyForm
{
	KLUSTER_KEY_SENT,	 /* it checks the condition of the query */
	KLUSTER_KEY_DERIVED, /* by a further condition, which follows from that of the query */
	KLUSTER_KEY_BOUND,	 /* the same, with a value that is converted (bound.h) */
	KLUSTER_KEY_SEARCHED /* by a search of the index column (search.h) */
} KlusterKeyForm;

/* A condition with a part of the index on its left side. */
typedef struct KlusterKey
{
	Expr *condition;
	List *parts; /* integers; several for a comparison of rows */
	KlusterKeyForm form;
	const RestrictInfo *origin;
} KlusterKey;

typedef struct KlusterUse
{
	const KlusterIndex *index; /* NULL for an OR */
	List *keys;
	List *alternatives;	 /* of an OR: lists of uses that hold together */
	Relids outer;		 /* the tables whose values it needs */
	Bitmapset *fixed;	 /* the parts that have a single value */
	Selectivity scanned; /* the share of the table that the shard looks at */
	Selectivity
		passed;	  /* the share of rows that it lets through, of those that the sent conditions let through */
	bool filters; /* it leaves out rows that only the compute node could otherwise */
	bool is_native; /* it needs no index column */
	bool is_one_row;
} KlusterUse;

/* All uses of the indexes, also with values of other tables. */
extern List *kluster_find_uses(PlannerInfo *root, RelOptInfo *rel, List *indexes);

/* The use that reads all rows of an index. */
extern KlusterUse *kluster_use_without_keys(PlannerInfo *root, const KlusterIndex *index);

#endif
