/*
 * deparse.h: converts expressions and statements to MySQL text.
 */
#ifndef KLUSTER_DEPARSE_H
#define KLUSTER_DEPARSE_H

#include "postgres.h"

#include "nodes/pathnodes.h"

#include "read/query_text.h"
#include "read/relation.h"

/* A statement under construction. */
typedef struct KlusterDeparse
{
	PlannerInfo *root;
	Relids own; /* the tables in it; other columns are values */
	KlusterText *out;
	Oid table; /* for a definition of this table: its columns are written without an alias; otherwise not set */
	const List *groups; /* while the results of groups are written: their expressions */
	const struct KlusterUnit
		*unit; /* the partitions that it reads for partitioned tables; NULL: it has none */
	const struct KlusterSelect *select; /* that is being written; NULL: none */
} KlusterDeparse;

typedef struct KlusterStoredColumn
{
	Oid table;
	AttrNumber number;
} KlusterStoredColumn;

/* deparse.c: the column that the statement reads for one of the query, which may name a partitioned table. */
extern KlusterStoredColumn
kluster_stored_column(const KlusterDeparse *deparse, Index table, AttrNumber attribute);

/* deparse_expression.c: only for expressions that shards can compute (shippable.h). */
extern void kluster_deparse_expression(KlusterDeparse *deparse, Expr *expression);
extern void kluster_deparse_column(KlusterDeparse *deparse, Index table, AttrNumber attribute);
extern void kluster_deparse_operation(KlusterDeparse *deparse, OpExpr *operation);

/* A hole whose error waits until a row needs the value (expressions/risk.h). */
extern void
kluster_deparse_hole(KlusterDeparse *deparse, KlusterHole hole, Expr *value, Oid type, int32 typmod);

/* Appends a pattern of expressions/term.h. */
extern void kluster_deparse_term(KlusterDeparse *deparse, const char *pattern, const List *operands);

/* expressions/targets.c: appends a select list, with the fields that aggregate_result.h describes. */
extern void kluster_deparse_targets(KlusterDeparse *deparse, const List *targets);

/* Appends `prefix` and the conditions, joined by AND; nothing if there are no conditions. */
extern void kluster_deparse_conditions(KlusterDeparse *deparse, const char *prefix, List *conditions);

/* Conditions in the definition of a table: see table_shape.h. */
extern char *kluster_deparse_definition(Oid relid, List *conditions);

/* The expression of a unique index: see table_shape.h. */
extern char *kluster_deparse_key(Oid relid, Expr *expression);

/* deparse_long.c: false, and appends nothing, if no column with an overflow (table/keys/overflow.h) needs another text for this node. */
extern bool kluster_deparse_long(KlusterDeparse *deparse, Expr *expression);

/* Has the shard an index that begins with the column? */
extern bool kluster_leads_index(Oid relid, AttrNumber number);

/* kluster_longest_value() if the expression is a column; otherwise 0. */
extern int kluster_longest_of(const KlusterDeparse *deparse, Expr *expression);

/* Any expression, but a column with its stand-ins. Equal values give equal results. */
extern void kluster_deparse_stored(KlusterDeparse *deparse, Expr *expression);

/* Appends `pattern` with the expression for each `?`. */
extern void kluster_deparse_pattern(KlusterDeparse *deparse, const char *pattern, Expr *expression);

/* deparse.c */
typedef struct KlusterSelect
{
	RelOptInfo *from; /* a table or a join */
	List *targets;	  /* expressions */
	List *where;
	List *groups;
	List *having;
	List *pathkeys; /* the order, found in `ordered` */
	RelOptInfo *ordered;
	KlusterLimit *limit;
	const char *locking;
	bool has_join_order; /* in its hint (joins/join_order.h) */

	/* For the indexes of a table (indexes/route_text.h); NULL: none. */
	const char *hint;
	const char *last_field;
	bool has_index_order;	 /* so NULLs need no place of their own */
	const char *first_order; /* before the pathkeys */
	void (*add_conditions)(KlusterDeparse *deparse, const char *prefix, const void *argument);
	const void *argument;
} KlusterSelect;

extern void kluster_deparse_select(KlusterDeparse *deparse, const KlusterSelect *select);

/* The name of the table, qualified. */
extern void kluster_append_table(StringInfo out, const KlusterTable *table);

/* The alias of a table in statements. */
extern void kluster_append_alias(StringInfo out, Index table);

#endif
