/*
 * ddl_retype.h: changes of a column's type that MySQL cannot compute.
 *
 * The shard retires the column and adds a new one with the same name. Then the compute node reads the former values and
 * writes the new ones, row by row.
 */
#ifndef KLUSTER_DDL_RETYPE_H
#define KLUSTER_DDL_RETYPE_H

#include "postgres.h"

#include "nodes/parsenodes.h"

#include "base/compat.h"
#include "table/table_shape.h"

/* Call it when a statement begins, because an error may have ended the last one. */
extern void kluster_forget_retypings(void);

/*
 * Plans ALTER COLUMN ... TYPE before PostgreSQL executes it, with the errors of PostgreSQL. `is_cast`: the conversion is
 * only a cast, so the shard may be able to compute it. `tables`: the one that the statement names, then those that inherit from it. False if the rows of one of them are not in a MySQL table that the extension has created.
 */
extern bool kluster_plan_retyping(const List *tables, const AlterTableCmd *command, bool is_cast);

/* Raises the error of PostgreSQL that there is no cast to the new type. */
pg_noreturn extern void kluster_refuse_conversion(const AlterTableCmd *command, Oid type, int32 modifier);

/* Says for each column of the shape who converts its values. */
extern void kluster_mark_retypings(KlusterTableShape *after);

/* Notes which columns the shards have replaced. */
extern void kluster_note_replaced(const KlusterTableShape *before, const KlusterTableShape *after);

/* Computes the values of replaced columns. `adds_keys`: see ddl_fill.h. */
extern void kluster_compute_replaced(bool adds_keys);

#endif
