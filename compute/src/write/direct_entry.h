/*
 * direct_entry.h: the derived columns (written_column.h) of an UPDATE that is sent as one statement.
 *
 * Their contents must be the same for all its rows. That is so if constants and parameters are assigned to all their sources, or if
 * a constant takes the rows out of a partial index.
 */
#ifndef KLUSTER_DIRECT_ENTRY_H
#define KLUSTER_DIRECT_ENTRY_H

#include "postgres.h"

#include "nodes/execnodes.h"

/*
 * Do the contents follow from the assignments? `assigned`: attribute numbers. `values`: by attribute number - 1, the expression if it
 * is the same for all rows; otherwise NULL.
 */
extern bool kluster_has_fixed_entries(Relation relation, const Bitmapset *assigned, Expr **values);

/* `sql` with the further assignments. `row` has the values that are the same for all rows, and NULL for the others. */
extern char *kluster_with_entries(const char *sql, const List *columns, TupleTableSlot *row);

#endif
