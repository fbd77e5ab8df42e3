/*
 * ddl_row_type.h: changes of composite types that sharded tables use. PostgreSQL itself checks and changes only its own
 * tables.
 */
#ifndef KLUSTER_DDL_ROW_TYPE_H
#define KLUSTER_DDL_ROW_TYPE_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * Raises an error if the commands of an ALTER TABLE or ALTER TYPE change the type of a column, and a sharded table has
 * stored rows of this table or composite type as values.
 */
extern void kluster_check_row_type(Oid relid, const List *commands);

/* Records the state of the tables OF this composite type, if the statement changes them by CASCADE. Returns them. */
extern List *kluster_track_tables_of_type(Oid relid, const Node *statement);

/*
 * PostgreSQL's errors for the default of a column that the table has just got: stored values of its row type would lack it, or it
 * cannot be computed. They do not depend on rows.
 */
extern void kluster_check_added_column(Oid relid, const char *name);

#endif
