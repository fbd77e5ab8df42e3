/*
 * ddl_policy.h: policies of sharded tables for row level security (read/row_security.h).
 */
#ifndef KLUSTER_DDL_POLICY_H
#define KLUSTER_DDL_POLICY_H

#include "postgres.h"

#include "access/htup.h"
#include "nodes/parsenodes.h"

/*
 * Lets CREATE, ALTER and RENAME of a policy take the table for an ordinary one, until the returned row is given back.
 * PostgreSQL reads the kind of the table from this row.
 */
extern HeapTuple kluster_begin_policy(Oid relid);
extern void kluster_end_policy(HeapTuple table);

/* Lets PostgreSQL drop the policy. Call it directly before. */
extern void kluster_before_policy_drop(Oid policy);

/* ENABLE, DISABLE, FORCE or NO FORCE ROW LEVEL SECURITY. */
extern void kluster_set_row_security(Oid relid, AlterTableType command);

#endif
