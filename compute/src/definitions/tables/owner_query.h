/*
 * owner_query.h: queries on the rows of a table for its definition, such as the check of a new constraint.
 */
#ifndef KLUSTER_OWNER_QUERY_H
#define KLUSTER_OWNER_QUERY_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "base/elevation.h"

/*
 * Executes a SELECT on all rows of the table, whatever its privileges and policies are. Returns 1 if there is a row, otherwise 0.
 * `row` gets it, unless it is NULL. `filter`: NULL, or a further condition on the first table. The text of a stored
 * expression would not always be parsed to the same tree.
 */
extern uint64 kluster_read_as_owner(Oid relid, const char *sql, Expr *filter, TupleTableSlot *row);

/* Continues with the role for such a query. Restore the former one with SetUserIdAndSecContext(). */
extern void kluster_become_owner(Oid relid);

/* An expression on the table for such a query. The session's settings could round its constants, or give them another time zone. */
extern char *kluster_expression_text(Oid relid, Node *expression);

/* Until kluster_end_elevation(), these queries run as the owner for every caller, like index expressions in PostgreSQL. */
extern KlusterElevation kluster_begin_index_queries(void);

#endif
