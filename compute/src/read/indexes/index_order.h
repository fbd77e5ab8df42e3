/*
 * index_order.h: how much of the order of a query an index of the shard gives.
 */
#ifndef KLUSTER_INDEX_ORDER_H
#define KLUSTER_INDEX_ORDER_H

#include "postgres.h"

#include "read/indexes/index_use.h"

typedef struct KlusterIndexOrder
{
	const KlusterIndex *index;
	List *pathkeys; /* the first ones of the query */
	List *members;	/* for each, the EquivalenceMember of this table */
	int own;		/* how many come from its parts; the others come from the primary key */
	bool is_backward;
	bool is_mixed; /* a native index with both directions up to the last part that counts */

	/* The first pathkey wants its NULLs at the other end than MySQL has them. So they are a range of their own. */
	bool splits_nulls;
	bool has_runs; /* of rows that the statement with two ranges does not sort exactly (placement.h) */

	/* The positions of later pathkeys that want their NULLs at the other end (null_order.h). */
	Bitmapset *misplaced;
	bool has_overflow; /* in one of the columns (table/keys/overflow.h) */
} KlusterIndexOrder;

/* NULL if it gives none. Without `may_misplace`, it ends before a later pathkey whose NULLs are misplaced. */
extern KlusterIndexOrder *kluster_index_order(PlannerInfo *root, const KlusterUse *use, bool may_misplace);

#endif
