/*
 * shippable.h: which expressions a shard can compute with the same result as PostgreSQL.
 */
#ifndef KLUSTER_SHIPPABLE_H
#define KLUSTER_SHIPPABLE_H

#include "postgres.h"

#include "nodes/pathnodes.h"
#include "nodes/primnodes.h"

#include "types/type_map.h"

/* The form of an operator or function in MySQL. */
typedef struct KlusterSpelling
{
	const char *text; /* the operator, or the function's name; "" for a cast that changes nothing */
	bool is_function;
} KlusterSpelling;

/* Can a shard compute the expression over columns of the relations `own`? Returns the form of its value. */
extern bool kluster_ships(Relids own, Expr *expression, KlusterForm *form);

/* The comparison of two rows by AND and OR, the only form for which MySQL reads a range of an index. */
extern Expr *kluster_expand_rows(const RowCompareExpr *comparison);

/* Can a shard evaluate the condition? */
extern bool kluster_ships_condition(Relids own, Expr *condition);

/* Is the value known before the statement is sent, and the same for all rows of the relations `own`? */
extern bool kluster_is_value(Relids own, Expr *expression);

/* Is it such a value, and can it be a literal in a condition? */
extern bool kluster_is_parameter(Relids own, Expr *expression);

/* Can the shard group by it, or count its distinct values? */
extern bool kluster_ships_grouping(Relids own, Expr *expression);

/* Can the shard sort by it with this operator? */
extern bool kluster_ships_ordering(Relids own, Expr *expression, Oid collation);

/* Can the shard compute the aggregate? */
extern bool kluster_ships_aggregate(Relids own, Aggref *aggregate);

/* The name of an aggregate in MySQL. */
extern const char *kluster_aggregate_name(const Aggref *aggregate);

/* For expressions that ship. */
extern KlusterSpelling kluster_operator_spelling(Oid operator);
extern KlusterSpelling kluster_function_spelling(Oid function);

#endif
