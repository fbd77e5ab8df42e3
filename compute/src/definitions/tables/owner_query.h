/*
 * owner_query.h: queries on the rows of a table for its definition, such as the check of a new constraint.
 */
#ifndef KLUSTER_OWNER_QUERY_H
#define KLUSTER_OWNER_QUERY_H

#include "postgres.h"

/* Executes a SELECT on the table. Returns 1 if there is a row, otherwise 0. */
extern uint64 kluster_read_as_owner(Oid relid, const char *sql);

/* Executes an UPDATE of the table, without its triggers. */
extern void kluster_update_as_owner(Oid relid, const char *sql);

#endif
