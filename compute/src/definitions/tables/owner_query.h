/*
 * owner_query.h: queries on the rows of a table for its definition, such as the check of a new constraint.
 */
#ifndef KLUSTER_OWNER_QUERY_H
#define KLUSTER_OWNER_QUERY_H

#include "postgres.h"

#include "executor/tuptable.h"

/* Executes a SELECT on the table. Returns 1 if there is a row, otherwise 0. `row` gets it, unless it is NULL. */
extern uint64 kluster_read_as_owner(Oid relid, const char *sql, TupleTableSlot *row);

/* Continues with the role for such a query. Restore the former one with SetUserIdAndSecContext(). */
extern void kluster_become_owner(Oid relid);

#endif
