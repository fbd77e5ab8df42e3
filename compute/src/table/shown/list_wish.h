/*
 * list_wish.h: finds out what a statement on the catalogs wants to see of distributed tables. The answer holds for all its subqueries
 * and views.
 */
#ifndef KLUSTER_LIST_WISH_H
#define KLUSTER_LIST_WISH_H

#include "postgres.h"

#include "nodes/parsenodes.h"

typedef enum KlusterWishedParts
{
	KLUSTER_NAMED_PARTS,
	KLUSTER_PARTS_OF_ROOTS, /* it asks for all partitions. A distributed table that is one itself stands for its parts */
	KLUSTER_ALL_PARTS
} KlusterWishedParts;

typedef struct KlusterListWish
{
	bool is_list;		 /* it tells tables or indexes from other relations by pg_class.relkind */
	bool as_ordinary;	 /* it is a list that does not tell partitioned tables from their partitions */
	bool names_relation; /* it asks for certain ones */
	KlusterWishedParts parts;
	List *names; /* constants and parameters that may name a part, or the schema of the extension */
} KlusterListWish;

extern KlusterListWish kluster_list_wish(Query *query);

/* Each view of information_schema is a list, also if it does not read relkind. */
extern bool kluster_is_standard_view(const RangeTblEntry *entry);

#endif
