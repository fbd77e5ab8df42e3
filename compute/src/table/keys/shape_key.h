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

/* Call it when the shape has its keys and its foreign keys. */
extern void kluster_bound_key_columns(KlusterTableShape *shape, TupleDesc descriptor);

/* Raises an error for a column that MySQL cannot have in one of its keys. */
extern void kluster_check_key_columns(const KlusterTableShape *shape);

#endif
