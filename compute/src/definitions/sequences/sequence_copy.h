/*
 * sequence_copy.h: COPY FROM into a table with identity columns.
 *
 * PostgreSQL's COPY takes the values of these columns from the local sequence, and no hook sees this. So the extension
 * begins such a COPY itself, and replaces the expressions before the first row is read.
 */
#ifndef KLUSTER_SEQUENCE_COPY_H
#define KLUSTER_SEQUENCE_COPY_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Is it a COPY FROM into a sharded or partitioned table with an identity column? */
extern bool kluster_copies_identities(const CopyStmt *statement);

/* Executes such a COPY, with PostgreSQL's checks of privileges. Returns the number of stored rows. */
extern uint64 kluster_copy_with_identities(const CopyStmt *statement, const char *source);

#endif
