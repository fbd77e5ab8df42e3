/*
 * shape_key.h: the steps by which a shape gets its keys (table_shape.h).
 */
#ifndef KLUSTER_SHAPE_KEY_H
#define KLUSTER_SHAPE_KEY_H

#include "postgres.h"

#include "access/tupdesc.h"

#include "table/table_shape.h"

/* The MySQL type of a column. `key_bytes`: as for kluster_append_column_type(). */
extern char *kluster_remote_type(Form_pg_attribute attribute, int key_bytes);

extern void kluster_read_shape_keys(KlusterTableShape *shape, Relation relation);

/* The same without one index, which kluster_add_complete_key() can add as a unique key on its columns. */
extern void kluster_read_other_keys(KlusterTableShape *shape, Relation relation, Oid except);
extern void kluster_add_complete_key(KlusterTableShape *shape, Relation index);

/* `column`: 0 for an expression. MySQL takes each column only once. */
extern void kluster_add_key_part(KlusterKeyShape *key, AttrNumber column, char *expression, bool descending);

/* Have both keys the same definition in MySQL, except for the names? */
extern bool kluster_is_same_key(const KlusterTableShape *before, const KlusterKeyShape *old,
								const KlusterTableShape *after, const KlusterKeyShape *new);

/* The first step of kluster_read_shape(): the place, and the columns without bounds. */
extern KlusterTableShape *kluster_read_columns(Relation relation);

/* Call it when the shape has its keys and its foreign keys. */
extern void kluster_bound_key_columns(KlusterTableShape *shape, TupleDesc descriptor);

/* Then shortens columns, if that is needed for all keys to fit. */
extern void kluster_refit_key_columns(KlusterTableShape *shape, Relation relation);

/* Raises an error for a column that MySQL cannot have in one of its keys. */
extern void kluster_check_key_columns(const KlusterTableShape *shape);

#endif
