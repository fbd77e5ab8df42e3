/*
 * row_statement.h: utility statements about rows, which are not in the log: COPY, LOCK, TRUNCATE, VACUUM and CLUSTER.
 */
#ifndef KLUSTER_ROW_STATEMENT_H
#define KLUSTER_ROW_STATEMENT_H

#include "postgres.h"

#include "definitions/statements/ddl_call.h"

/* Handles statements about rows that PostgreSQL would execute incorrectly for a cluster. */
extern bool kluster_handle_rows(KlusterCall *call);

#endif
