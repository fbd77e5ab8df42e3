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

/* The same for the definition of a table, which may use only the operations of the first versions. */
extern bool kluster_ships_in_definition(Relids own, Expr *expression, KlusterForm *form);

/* The comparison of two rows by AND and OR, the only form for which MySQL reads a range of an index. */
extern Expr *kluster_expand_rows(const RowCompareExpr *comparison);

/* Can a shard evaluate the condition? It may contain aggregates other than avg(), as in HAVING. */
extern bool kluster_ships_condition(Relids own, Expr *condition);

/*
 * The same for a condition of a join. MySQL chooses the order of conditions, so one that can fail stays here if policies or a view hide
 * rows: its error would give their values away.
 */
extern bool kluster_ships_restriction(Relids own, const RestrictInfo *condition);

/* For an expression that ships: can it fail for some rows, as by an overflow or in a subquery? */
extern bool kluster_may_fail(Relids own, Expr *expression);

/* The conditions of the table that have subqueries (expressions/subquery.h); RestrictInfos. */
extern List *kluster_with_subqueries(const RelOptInfo *rel);

/* The order in which PostgreSQL checks conditions. Queries rely on it to keep rows from one that would fail. */
extern List *kluster_cheapest_first(PlannerInfo *root, const List *conditions);

/* A quick test: if it ships, it is written as it is and never fails. */
extern bool kluster_is_plain(const Expr *expression);

/* Can the shard compute the new value of a column with it? Only for numbers and booleans, with the casts of the assignment. */
extern bool kluster_ships_assignment(Relids own, Expr *expression);

/* Is the value known before the statement is sent, and the same for all rows of the relations `own`? */
extern bool kluster_is_value(Relids own, Expr *expression);

/* Is it such a value, and can it be a literal in a condition? */
extern bool kluster_is_parameter(Relids own, Expr *expression);

/* Can the shard group by it, and return it? */
extern bool kluster_ships_grouping(Relids own, Expr *expression);

/* Can the shard sort by it with this operator? */
extern bool kluster_ships_ordering(Relids own, Expr *expression, Oid collation);

/* Can the shard compute the aggregate? */
extern bool kluster_ships_aggregate(Relids own, Aggref *aggregate);

/* CASE WHEN condition THEN … ELSE … END. One of the results may be NULL. */
extern Expr *kluster_make_case(Expr *condition, Expr *then, Expr *otherwise);

/* For expressions that ship. */
extern KlusterSpelling kluster_operator_spelling(Oid operator);
extern KlusterSpelling kluster_function_spelling(Oid function);

#endif
