/*
 * owner_query.h: queries on the rows of a table for its definition, such as the check of a new constraint.
 */
#ifndef KLUSTER_OWNER_QUERY_H
#define KLUSTER_OWNER_QUERY_H

#include "postgres.h"

/* Executes a SELECT on the table. Returns 1 if there is a row, otherwise 0. */
extern uint64 kluster_read_as_owner(Oid relid, const char *sql);

/* Continues with the role for such a query. Restore the former one with SetUserIdAndSecContext(). */
extern void kluster_become_owner(Oid relid);

#endif
