/*
 * inner_changes.h: the rows that functions and triggers change while an UPDATE, a DELETE or an upsert of their table runs.
 *
 * PostgreSQL raises an error when the outer statement comes to such a row, whatever its values are.
 */
#ifndef KLUSTER_INNER_CHANGES_H
#define KLUSTER_INNER_CHANGES_H

#include "postgres.h"

#include "write/modify_state.h"

/* `outer`: kluster_outer_modifies(). `identity`: the WHERE clause by which UPDATE and DELETE name the row. */
extern void kluster_note_inner_change(const List *outer, const char *identity);

/* The same for a new row, or the new version of one. */
extern void kluster_note_inner_row(const List *outer, TupleTableSlot *row);

/* The same for the rows of an UPDATE or DELETE that is about to be sent as one statement. */
extern void kluster_note_inner_statement(const List *outer, const char *sql);

extern bool kluster_is_inner_change(const KlusterModify *modify, const char *identity);

#endif
