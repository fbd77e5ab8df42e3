/*
 * ddl_rows.h: checks existing rows against new constraints. PostgreSQL does not check the rows of foreign
 * tables.
 *
 * The check runs once, on the compute node that executes the statement, after all transactions that have
 * written to the table through any compute node. Entries of the definitions log are not checked again.
 */
#ifndef KLUSTER_DDL_ROWS_H
#define KLUSTER_DDL_ROWS_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "nodes/primnodes.h"

/* What was known of the rows of one table before a statement. */
typedef struct KlusterKnown
{
	Oid relid;
	List *checks;	 /* OIDs of constraints that they satisfy */
	List *not_valid; /* OIDs of checks and foreign keys that hold only for new rows */
	int column_count;
	Oid *types; /* of the columns */
} KlusterKnown;

/*
 * Does a query for an index find rows of the table? `locked`: the part up to the place of FOR SHARE, `rest`: what follows.
 * Nobody can change the rows until their locks or other checks protect them.
 */
extern bool kluster_finds_rows(Oid relid, const char *locked, const char *rest);

/* The same, and stores the first row in a slot for heap tuples. */
extern bool kluster_find_row(Oid relid, const char *locked, const char *rest, TupleTableSlot *row);

/* Is the condition false for any row? Not for partitioned tables themselves. */
extern bool kluster_violates(Oid relid, Expr *condition);

/* The condition of a CHECK constraint. */
extern Expr *kluster_check_condition(Oid constraint);

/* The validated CHECK constraints of a table or of a domain. Pass InvalidOid for the other one. */
extern List *kluster_valid_checks(Oid relid, Oid domain);

/* A KlusterKnown for each sharded one of these locked tables; NIL if the rows need no check. */
extern List *kluster_known_of_tables(const List *tables);

/* The same for the table and each one that inherits from it. */
extern List *kluster_known_of_rows(Oid relid);

/*
 * Checks the rows against all constraints that are not in `known`: CHECK constraints, and domains of columns.
 */
extern void kluster_check_rows(const List *known);

/* After SET EXPRESSION, for which PostgreSQL rewrites no foreign table. Refuses it unless the rows have the new values. */
extern void kluster_check_generated_values(const List *known, const char *column);

/* Checks that the default partition has no rows that belong to the new partition `created`. */
extern void kluster_check_default_partition(Oid parent, Oid created);

/* The same for an existing table that becomes a partition. Its own rows must belong to the partition too. */
extern void kluster_check_attached_partition(Oid parent, Oid attached);

#endif
