/*
 * overflow.h: values that are too long for the MySQL column of a key.
 *
 * A text or bytea column in a key of MySQL has a limited length (shape_bound.c). If it has an overflow, a longer value is stored as a
 * stand-in (types/stand_in.h), and completely in an invisible column that is NULL otherwise. So the shard enforces keys on the visible
 * column, and finds equal values by its indexes.
 *
 * The column option KLUSTER_OVERFLOW has the length of the stand-ins. It is the same on both sides of a shard's foreign key, and so
 * can be less than the column's length. Dumps do not show it. definitions/keys/ddl_overflow.h decides it.
 */
#ifndef KLUSTER_OVERFLOW_H
#define KLUSTER_OVERFLOW_H

#include "postgres.h"

#include "access/attnum.h"
#include "nodes/pg_list.h"

#include "types/stand_in.h"
#include "types/value.h"

#define KLUSTER_OVERFLOW "overflow"

/* Names the invisible column for a foreign table that is not managed. */
#define KLUSTER_OVERFLOW_COLUMN "overflow_column"

/* The length of the longest value that the column itself stores, if it has an overflow; otherwise 0. */
extern int kluster_longest_value(Oid relid, AttrNumber number);

/* Has one of these columns an overflow? */
extern bool kluster_any_overflows(Oid relid, const AttrNumber *columns, int count);

/* The name of the invisible column in a managed table. */
extern char *kluster_overflow_part(AttrNumber number);

/* The same for any table. */
extern char *kluster_overflow_name(Oid relid, AttrNumber number);

/* With this codec, kluster_append_value() appends what the column itself stores: for writing, and for comparing by equality. */
extern KlusterCodec *kluster_column_codec(Oid relid, AttrNumber number);

/* Appends the expression that reads the value of any column. `alias`: of its table; NULL: none. */
extern void kluster_append_whole_column(StringInfo out, Oid relid, AttrNumber number, const char *alias);

/* The different elements that this option has in pg_attribute.attfdwoptions, as C strings. */
extern List *kluster_overflow_options(void);

#endif
