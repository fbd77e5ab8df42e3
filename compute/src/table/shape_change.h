/*
 * shape_change.h: the clauses of ALTER TABLE that lead from one shape to another.
 *
 * MySQL changes only its dictionary for many clauses, but rebuilds the table if one statement mixes their kinds. So a change
 * consists of steps, one for each kind. If a clause needs a rebuild anyway, there is only one step.
 */
#ifndef KLUSTER_SHAPE_CHANGE_H
#define KLUSTER_SHAPE_CHANGE_H

#include "postgres.h"

#include "table/table_shape.h"

typedef struct KlusterShapeStep
{
	char *now;
	char *then; /* for a second statement, which can be repeated; NULL: none */
	char *back; /* takes both back, or only the first; NULL: the table can stay as it is */
	bool adds_key;
	bool is_only_indexes; /* secondary ones on columns */
	bool changes_row;	  /* adds a column, or drops one at the commit */
} KlusterShapeStep;

typedef struct KlusterShapeChange
{
	List *steps;	 /* of KlusterShapeStep; NIL if columns and keys stay as they are */
	char *at_commit; /* deferred to the commit, because it cannot be undone; NULL: nothing */
} KlusterShapeChange;

/*
 * The changes of columns and keys from `before` to `after`. The foreign keys must have their names
 * (kluster_name_foreign_keys()).
 */
extern KlusterShapeChange
kluster_shape_change(const KlusterTableShape *before, const KlusterTableShape *after);

/* The name that a dropped column has until the commit. */
extern char *kluster_retired_name(const KlusterTableShape *after, const KlusterColumnShape *column);

/* Can MySQL make this change of a column only by writing all rows? */
extern bool kluster_rewrites_column(const KlusterColumnShape *from, const KlusterColumnShape *to);

/* The same for a new column, with the value that the existing rows get. */
extern bool kluster_rewrites_for_column(const KlusterColumnShape *added);

/* The same for the keys: MySQL copies the table to add or drop a unique index with an expression or a condition. */
extern bool kluster_rewrites_for_keys(const KlusterTableShape *before, const KlusterTableShape *after);

#endif
