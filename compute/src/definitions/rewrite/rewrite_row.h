/*
 * rewrite_row.h: computes the rows of a copy, with the role and the settings of the statement and PostgreSQL's errors.
 */
#ifndef KLUSTER_REWRITE_ROW_H
#define KLUSTER_REWRITE_ROW_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "definitions/rewrite/rewrite_plan.h"

typedef struct KlusterComputation KlusterComputation;

extern KlusterComputation *kluster_begin_computation(const KlusterRewrite *rewrite);

/* Computes a row of the copy. `values`: those of the fields. */
extern void kluster_compute_row(KlusterComputation *computation, char **values, unsigned long *lengths);

/* For the first copy of a spread: the position of the copy to which this row belongs. */
extern int kluster_copy_for_row(KlusterComputation *computation);

/*
 * Checks the row that `computed` has, and appends its literals in brackets: the origin and the former key unless a column of the
 * table has it, then the targets and the index columns. `computed`: the computation itself, or that of the first copy of its spread.
 */
extern void
kluster_append_new_row(StringInfo out, KlusterComputation *computation, const KlusterComputation *computed,
					   int origin, char **values, unsigned long *lengths);

extern void kluster_end_computation(KlusterComputation *computation);

/* Stores the fields that are sources in a slot for `old_row`. */
extern void kluster_read_old_row(const KlusterRewrite *rewrite, TupleTableSlot *row, char **values,
								 unsigned long *lengths);

/* Do the rows of the copy begin with the former key? */
extern bool kluster_has_former_key(const KlusterRewrite *rewrite);

/* Does it end with the stamps (row_stamps.h), which the table has sent after its fields? */
extern bool kluster_copies_stamps(const KlusterRewrite *rewrite);

#endif
