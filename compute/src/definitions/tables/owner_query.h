/*
 * owner_query.h: queries on the rows of a table for its definition, such as the check of a new constraint.
 */
#ifndef KLUSTER_OWNER_QUERY_H
#define KLUSTER_OWNER_QUERY_H

#include "postgres.h"

#include "executor/tuptable.h"

typedef enum KlusterQueryPurpose
{
	KLUSTER_FOR_CHECK, /* runs as the caller, unless that is a superuser */
	KLUSTER_FOR_INDEX  /* always runs as the owner, as in PostgreSQL */
} KlusterQueryPurpose;

/*
 * Executes a SELECT on all rows of the table, whatever its privileges and policies are. Returns 1 if there is a row, otherwise 0.
 * `row` gets it, unless it is NULL. `filter`: NULL, or a further condition on the first table. The text of a stored
 * expression would not always be parsed to the same tree.
 */
extern uint64 kluster_read_as_owner(Oid relid, KlusterQueryPurpose purpose, const char *sql, Expr *filter,
									TupleTableSlot *row);

/* Continues with the role for a check. Restore the former one with SetUserIdAndSecContext(). */
extern void kluster_become_owner(Oid relid);

/* An expression on the table for such a query. The session's settings could round its constants, or give them another time zone. */
extern char *kluster_expression_text(Oid relid, Node *expression);

#endif
