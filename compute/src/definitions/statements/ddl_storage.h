/*
 * ddl_storage.h: statements about PostgreSQL's own storage. Sharded tables do not have it, so these
 * statements are adapted or ignored.
 */
#ifndef KLUSTER_DDL_STORAGE_H
#define KLUSTER_DDL_STORAGE_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/*
 * Changes the statement so that PostgreSQL can execute it for sharded tables: COPY without FREEZE, VACUUM
 * without them. Returns false if there is nothing left to execute.
 */
extern bool kluster_adapt_storage_statement(Node *statement);

/* An ANALYZE of the sharded tables that VACUUM or ANALYZE means, and leaves out; NULL if there are none. */
extern VacuumStmt *kluster_remaining_analysis(const VacuumStmt *vacuum);

/* Must the statement be adapted? */
extern bool kluster_is_storage_statement(Node *statement);

#endif
