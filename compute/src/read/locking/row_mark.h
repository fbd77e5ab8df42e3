/* row_mark.h: SELECT ... FOR UPDATE and its relatives. PostgreSQL asks for the lock of each row that the query returns, and checks it again if it has changed. */
#ifndef KLUSTER_ROW_MARK_H
#define KLUSTER_ROW_MARK_H

#include "postgres.h"

#include "executor/execdesc.h"

/* Stores the present version in the slot, which stays empty if the row is skipped. */
extern void
kluster_lock_row(EState *estate, ExecRowMark *mark, Datum ctid, TupleTableSlot *slot, bool *updated);

/* Before the first row of a query. `needs_all`: of its rows. */
extern void kluster_lock_marks_ahead(QueryDesc *query, bool needs_all);

#endif
