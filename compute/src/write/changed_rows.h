/*
 * changed_rows.h: a statement changes a row only once, also if several of its WITH queries reach the row.
 */
#ifndef KLUSTER_CHANGED_ROWS_H
#define KLUSTER_CHANGED_ROWS_H

#include "postgres.h"

#include "nodes/execnodes.h"
#include "nodes/pathnodes.h"
#include "utils/hsearch.h"

/* Does another part of the statement insert, update or delete rows of the table that this part changes? */
extern bool kluster_shares_table(PlannerInfo *root);

/* The rows of the table that any part of the statement has changed, by their WHERE clause (row_digest.h). */
extern HTAB *kluster_changed_rows(EState *estate, Oid relid);

#endif
