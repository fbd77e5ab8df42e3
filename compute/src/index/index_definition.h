/*
 * index_definition.h: all that is needed to compute the entries of an index.
 *
 * It is a copy, so it also works while the catalogs do not have the index (definitions/rewrite/rewrite_online.h).
 */
#ifndef KLUSTER_INDEX_DEFINITION_H
#define KLUSTER_INDEX_DEFINITION_H

#include "postgres.h"

#include "access/attnum.h"
#include "nodes/bitmapset.h"
#include "nodes/primnodes.h"
#include "utils/relcache.h"

/* A column or an expression of an index. */
typedef struct KlusterIndexPart
{
	Expr *value; /* of a row of the table; a Var for a column */
	Oid type;	 /* of the value; it can be a domain */
	int32 modifier;
	Oid collation;
	Oid class; /* of operators */
	Oid family;
	Oid class_type; /* the input type of the class */
	bool is_descending;
	bool has_nulls_first;
} KlusterIndexPart;

typedef struct KlusterIndexDefinition
{
	Oid method;
	int count; /* without the columns of INCLUDE */
	KlusterIndexPart *parts;
	List *predicate; /* joined by AND; NIL: the index has all rows */
	bool nulls_not_distinct;
	int term_indexes; /* of the table, for GIN and GiST */
	Bitmapset
		*sources; /* numbers of the columns that the parts and the predicate read; all for a whole row */
} KlusterIndexDefinition;

/* In the current memory context. */
extern KlusterIndexDefinition *kluster_index_definition(Relation index);

#endif
