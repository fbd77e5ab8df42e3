/*
 * ddl_retype.h: the expressions that convert the values of columns with a new type.
 */
#ifndef KLUSTER_DDL_RETYPE_H
#define KLUSTER_DDL_RETYPE_H

#include "postgres.h"

#include "access/tupdesc.h"
#include "nodes/parsenodes.h"

#include "base/compat.h"

typedef struct KlusterRetyping
{
	Oid relid;
	AttrNumber column;
	bool is_cast; /* so the shard may be able to compute it */
	TupleDesc before;
	Expr *conversion; /* of a row as it was before */
	bool moves_rows;  /* the table is a part, and the new value can have another hash */
} KlusterRetyping;

/* Call it when a statement begins, because an error may have ended the last one. */
extern void kluster_forget_retypings(void);

/*
 * Plans ALTER COLUMN ... TYPE before PostgreSQL executes it, with the errors of PostgreSQL. `is_cast`: the conversion is
 * only a cast, so the shard may be able to compute it. `tables`: the one that the statement names, then those that inherit from it. False if the rows of one of them are not in a MySQL table that the extension has created.
 */
extern bool kluster_plan_retyping(const List *tables, const AlterTableCmd *command, bool is_cast);

/* Raises the error of PostgreSQL that there is no cast to the new type. */
pg_noreturn extern void kluster_refuse_conversion(const AlterTableCmd *command, Oid type, int32 modifier);

/* NULL if this statement does not change the type of the column. */
extern const KlusterRetyping *kluster_retyping_of(Oid relid, AttrNumber column);

/* Records that the new values of this column of a part can belong to other parts. */
extern void kluster_note_moving_rows(Oid relid, AttrNumber column);
extern bool kluster_retyping_moves_rows(Oid relid);

/* Call it when the rows of the table have their new values, so that a further rewrite would not convert them again. */
extern void kluster_end_retypings(Oid relid);

/* Would PostgreSQL leave the stored values as they are? */
extern bool kluster_only_relabels(const KlusterRetyping *retyping);

/* Is each new value equal to the former one, unless the conversion fails? */
extern bool kluster_keeps_values(const KlusterRetyping *retyping);

/* Does the statement change types, and keep all values? Then the keys that it defines again still hold. */
extern bool kluster_retypings_keep_values(void);

/* Records the foreign keys that were defined again because a column has got another type. */
extern void kluster_note_restored_keys(const List *constraints);

/* Is it one of them that needs no check, because all conversions of the statement keep their values? */
extern bool kluster_is_kept_key(Oid constraint);

#endif
