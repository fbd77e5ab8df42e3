/*
 * ddl_claim.h: the locks that a statement takes in the whole cluster before it runs (log/ddl_turn.h).
 *
 * PostgreSQL may take more, which are spread afterwards. That is as safe, but two sessions on different compute nodes can
 * then be in a deadlock, where one would have waited.
 */
#ifndef KLUSTER_DDL_CLAIM_H
#define KLUSTER_DDL_CLAIM_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Afterwards this compute node has applied the whole log. */
extern void kluster_claim(Node *statement);

/* The same without the locks, for a statement that calls kluster_claim() later. */
extern void kluster_claim_no_locks(Node *statement);

extern void kluster_claim_truncated(const TruncateStmt *statement);

#endif
