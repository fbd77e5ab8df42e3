/*
 * ddl_text.h: replaces the parts of a statement that would mean something else in another session, or on another day.
 *
 * These are the bounds of a partition, which can be expressions such as current_date + 1; SET ... FROM CURRENT; and LIKE
 * with a temporary table.
 */
#ifndef KLUSTER_DDL_TEXT_H
#define KLUSTER_DDL_TEXT_H

#include "postgres.h"

#include "catalog/pg_attribute.h"
#include "lib/stringinfo.h"
#include "nodes/parsenodes.h"
#include "nodes/plannodes.h"

/* The SET clauses (VariableSetStmt) in the definition of a function, a role or a database, in their order. */
extern List *kluster_set_clauses(Node *statement);

/* The name, the type and the collation of a column, for CREATE TABLE. */
extern void kluster_append_column(StringInfo out, Form_pg_attribute column);

/*
 * The text for the log, after the statement was executed; NULL if nothing is to be replaced. `planned`: a copy from before the
 * execution.
 */
extern char *kluster_settled_text(const PlannedStmt *planned, const char *source);

/* For the statement of an entry: no text can give a list of SET ... FROM CURRENT with its own spelling. */
extern void kluster_restore_exact_lists(Node *statement);

/* Replaces the value of the PASSWORD clause at `location`. */
extern char *kluster_with_password(const char *statement, int location, const char *verifier);

/* Refuses a text for the log that names a temporary object without depending on it. */
extern void kluster_check_temporary_names(const char *statement);

#endif
