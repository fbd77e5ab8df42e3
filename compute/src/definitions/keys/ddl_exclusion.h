/*
 * ddl_exclusion.h: definitions of exclusion constraints.
 */
#ifndef KLUSTER_DDL_EXCLUSION_H
#define KLUSTER_DDL_EXCLUSION_H

#include "postgres.h"

#include "nodes/execnodes.h"
#include "nodes/parsenodes.h"
#include "storage/lockdefs.h"

/* Adds the operator `name` of a column to the index of the constraint. */
extern void kluster_read_exclusion(List *name, Oid type, Oid class, IndexInfo *info, int position);

/* The index of such a constraint in ALTER TABLE ... ADD. */
extern IndexStmt *kluster_index_for_exclusion(const Constraint *constraint);

/* Checks the rows that are there already. `mode`: of the locks on partitions. */
extern void kluster_check_exclusion(Oid relid, Oid index, LOCKMODE mode);

/* The beginning of a query, which ") r)" continues. `numbered` has the rows of the index: their number n, and the values v0, v1, … */
extern char *kluster_numbered_rows_text(Relation index);

/* "OPERATOR(schema.name)" */
extern char *kluster_operator_text(Oid operator);

/* " COLLATE name"; "" for InvalidOid. */
extern char *kluster_collation_text(Oid collation);

#endif
