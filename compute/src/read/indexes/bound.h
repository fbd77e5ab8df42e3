/*
 * bound.h: comparisons of a column with a value that a shard cannot compare exactly.
 *
 * These are moments of another type, for which the time zone counts, floats that may turn out to be infinite, and arrays
 * as in `x < ANY (...)`. The shard gets a bound that leaves out no row, so that it can use its index. The compute node checks the
 * condition itself.
 */
#ifndef KLUSTER_BOUND_H
#define KLUSTER_BOUND_H

#include "postgres.h"

#include "nodes/pathnodes.h"

#include "types/value.h"

/* `condition`: one that a B-tree serves, with the column on its left side. */
extern bool kluster_can_bound(Relids own, Expr *condition);

/* Of such a condition: the operator, and its two arguments. */
extern Oid kluster_bound_operator(const Expr *condition, List **arguments);

/* Appends the literal for a value of `type`. `codec`: for the type of the column. */
extern void kluster_append_bound(StringInfo out, KlusterCodec *codec, Oid type, Datum value, bool is_upper);

#endif
