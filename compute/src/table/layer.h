/*
 * layer.h: columns whose old rows keep their values in another place than new rows.
 *
 * MySQL copies a table for some changes that PostgreSQL makes in its catalogs alone: a new text column with a default, a much
 * longer varchar, a numeric with more digits, DROP NOT NULL. In a large table such a column gets a layer instead. Then it consists
 * of four columns on the shard, of which only the last is visible:
 *
 *   old   the former column, or the default of a new one
 *   new   what has been written since
 *   set   1 if `new` counts
 *   and, with the name of the column, the virtual IF(set, new, old)
 *
 * So all that reads the table by names, also other programs, finds the right values. Writers store them in `new`, and an UPDATE
 * also changes `set`. `new` has the widest type of its kind and allows NULL, so later changes need no second layer, and the compute
 * node checks the values. A rewrite of the table removes its layers.
 *
 * Such a column has the option KLUSTER_LAYERED. Dumps do not show it (dump.c), because their tables are created without layers.
 */
#ifndef KLUSTER_LAYER_H
#define KLUSTER_LAYER_H

#include "postgres.h"

#include "access/attnum.h"
#include "lib/stringinfo.h"

#define KLUSTER_LAYERED "layered"
#define KLUSTER_LAYERED_OPTION KLUSTER_LAYERED "=true"

/* The names of the three invisible columns begin with this, which no column of a user may do. */
#define KLUSTER_LAYER_PREFIX "kluster$"

extern bool kluster_has_layer(Oid relid, AttrNumber number);

/* Changes only the catalogs of this compute node. */
extern void kluster_set_layer(Oid relid, AttrNumber number, bool has_layer);

/* The name of an invisible column. `part`: "old", "new" or "set". */
extern char *kluster_layer_part(AttrNumber number, const char *part);

/* The MySQL column in which INSERT and UPDATE store the values of a column. */
extern char *kluster_written_name(Oid relid, AttrNumber number);

/* Call it after each assignment of an UPDATE, with the name from kluster_written_name(). */
extern void kluster_end_assignment(StringInfo out, const char *written);

#endif
