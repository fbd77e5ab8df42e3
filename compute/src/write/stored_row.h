/*
 * stored_row.h: reads one row of a table that a statement changes, as the shard has it now.
 */
#ifndef KLUSTER_STORED_ROW_H
#define KLUSTER_STORED_ROW_H

#include "postgres.h"

#include "write/modify_state.h"

/* Locks and reads the row, into the current memory context; NULL if there is none. `condition` begins with " WHERE". */
extern HeapTuple kluster_lock_stored_row(KlusterModify *modify, const char *condition);

/* The same with all that follows FROM. */
extern HeapTuple kluster_lock_stored_row_in(KlusterModify *modify, const char *rows);

/* "SELECT ... FROM " for such rows, and a row of its result. Without a primary key, t_self is the number of the row. */
extern const char *kluster_stored_row_select(KlusterModify *modify);
extern HeapTuple
kluster_form_stored_row(const KlusterModify *modify, char **fields, const unsigned long *lengths);

/* " WHERE ...", as UPDATE and DELETE name such a row of a managed table. `key`: kluster_key_identity(). */
extern char *kluster_stored_identity(const KlusterModify *modify, KlusterIdentity *key, HeapTuple row,
									 TupleTableSlot *values);

/* Have functions or triggers of the statement changed its table? */
extern bool kluster_has_inner_changes(const KlusterModify *modify);

/*
 * Raises PostgreSQL's error if they have changed or deleted the row that the statement has read as `before`. Their
 * change would be lost otherwise. `before` may be NULL.
 */
extern void
kluster_require_unchanged(KlusterModify *modify, CmdType operation, const char *condition, HeapTuple before);

extern void kluster_raise_triggered_change(CmdType operation);

#endif
