/*
 * null_order.h: the order of a native index in which a later column has its NULLs at the wrong end.
 *
 * A group is the rows that are equal in the columns before such a column. Complete groups are sorted as runs (placement.h). The limit
 * of a statement cuts the last group, and its last row tells which rows of this group are in their places all the same:
 *
 * - If NULLs belong last, the shard sends them first. Once it has sent a value, no row is to come that belongs before this one.
 * - If NULLs belong first, they are still to come. So the next statement also reads the NULLs of this group, in a range of their own.
 *   If its last row is in the same group again, no row is to come that belongs before this one.
 */
#ifndef KLUSTER_NULL_ORDER_H
#define KLUSTER_NULL_ORDER_H

#include "postgres.h"

#include "read/deparse.h"
#include "read/indexes/index_order.h"
#include "read/indexes/placement.h"

typedef struct KlusterNullOrder KlusterNullOrder;

/* The item for the plan; NIL if the order has no such column. */
extern List *kluster_plan_null_order(PlannerInfo *root, RelOptInfo *rel, const KlusterIndexOrder *order);

/* Does a column want its NULLs first? */
extern bool kluster_has_late_nulls(const KlusterIndexOrder *order);

/* In the current memory context; NULL if `private` is NIL. */
extern KlusterNullOrder *
kluster_begin_null_order(List *private, TupleDesc entries, KlusterPlacement *placement);

/* Call it for the row that reaches the limit, also if the scan does not return it. */
extern void kluster_note_last_entry(KlusterNullOrder *order, TupleTableSlot *entry);

/* Does the range for NULLs have this row? Then the other ranges must not count it again. */
extern bool kluster_is_read_apart(const KlusterNullOrder *order, TupleTableSlot *entry);

/* Would the same limit bring more rows into their places, with the NULLs of the last group? */
extern bool kluster_lacks_nulls(const KlusterNullOrder *order);

/* Call it before the next statement with a limit. Returns the condition of its range for NULLs; NULL if it needs none. */
extern char *kluster_next_nulls(KlusterNullOrder *order);

/* The next statement has no range for NULLs. */
extern void kluster_reset_null_order(KlusterNullOrder *order);

#endif
