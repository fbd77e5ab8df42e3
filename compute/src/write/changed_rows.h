/*
 * changed_rows.h: a statement changes a row only once, also if several of its WITH queries reach the row.
 */
#ifndef KLUSTER_CHANGED_ROWS_H
#define KLUSTER_CHANGED_ROWS_H

#include "postgres.h"

#include "nodes/execnodes.h"
#include "nodes/pathnodes.h"

#include "write/modify_state.h"

/* Can another part of the statement, or its trigger, insert, update or delete rows of the table that this part changes? */
extern bool kluster_shares_table(PlannerInfo *root);

/* The rows of the table that any part of the statement has changed, by their WHERE clause. */
extern KlusterRowSet *kluster_changed_rows(EState *estate, Oid relid);

/* Prepares the next two functions, if other parts of the statement or a join can come upon the rows that it stores. */
extern void kluster_begin_stored_rows(KlusterModify *modify);

/* Records a new row, or the new version of one, so that no part of the statement changes it again. */
extern void kluster_note_stored(KlusterModify *modify, TupleTableSlot *row);
extern bool kluster_was_stored(KlusterModify *modify, TupleTableSlot *row);

/* The text by which they know the row, in the memory for one row. */
extern char *kluster_stored_text(KlusterModify *modify, TupleTableSlot *row);

/* Keeps the rows that the statement has changed away from the BEFORE triggers of this UPDATE or DELETE, and unpacks the others. */
extern void kluster_skip_changed_rows(ModifyTableState *state);

#endif
