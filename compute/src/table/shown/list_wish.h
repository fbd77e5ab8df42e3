/*
 * list_wish.h: finds out whether a query on the catalogs wants to see the parts of distributed tables.
 */
#ifndef KLUSTER_LIST_WISH_H
#define KLUSTER_LIST_WISH_H

#include "postgres.h"

#include "nodes/parsenodes.h"

typedef struct KlusterListWish
{
	bool all_parts;		 /* it asks for partitions, or for their storage */
	bool partition_keys; /* it describes how tables are partitioned */
	List *names;		 /* constants and parameters that may contain the name of a part */
} KlusterListWish;

/* Adds what the query and its subqueries ask for. */
extern void kluster_add_list_wish(KlusterListWish *wish, Query *query);

/* The condition under which the query sees a part. `kind`: the column relkind of the part's row. */
extern Expr *kluster_wishes_part(const KlusterListWish *wish, const Var *kind);

/* The same for a row of another catalog. */
extern Expr *kluster_wishes_part_with_oid(const KlusterListWish *wish, Expr *oid);

#endif
