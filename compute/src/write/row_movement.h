/*
 * row_movement.h: changes that bring a row into another partition.
 *
 * Between the parts of a distributed table this must not show, so only the triggers of the change itself fire.
 */
#ifndef KLUSTER_ROW_MOVEMENT_H
#define KLUSTER_ROW_MOVEMENT_H

#include "postgres.h"

#include "write/modify_state.h"

/*
 * Stores a row that no longer belongs to `target` in the right partition, with its triggers for INSERT. The caller has
 * deleted the old row. Raises an error if no partition accepts the row, or if the partition is not on a shard.
 * `row` gets what the triggers have made of it. Returns false if they have dropped it.
 */
extern bool kluster_store_moved(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *row);

/* A copy with the columns of another table of the same hierarchy, in the current memory context. `from`: the slot may have the names of a query. */
extern TupleTableSlot *kluster_row_for(const ResultRelInfo *target, TupleDesc from, TupleTableSlot *row);

/* The partition of the statement's table for a row, or an error. `*row` becomes a copy for it, in the memory for one row. */
extern ResultRelInfo *kluster_route_row(ModifyTableState *state, TupleDesc from, TupleTableSlot **row);

/* The same for a row of a part that belongs into another part of its table; otherwise NULL. */
extern ResultRelInfo *
kluster_other_part(ModifyTableState *state, ResultRelInfo *target, TupleTableSlot **row);

/* Stores a row there that UPDATE has deleted from `target`. */
extern void
kluster_store_updated(KlusterModify *modify, ResultRelInfo *target, ResultRelInfo *part, TupleTableSlot *row);

/* For ON CONFLICT DO UPDATE: also deletes the locked row with this condition. The caller has checked the policies. */
extern void
kluster_move_existing(KlusterModify *modify, const char *condition, ResultRelInfo *part, TupleTableSlot *row);

/* Makes this partition the `tableoid` in RETURNING, until the next call. InvalidOid: `target` itself. */
extern void kluster_return_from(KlusterModify *modify, ResultRelInfo *target, Oid partition);

/* COPY does not know of the partitions that these functions have opened. */
extern void kluster_end_routing(ModifyTableState *state);

#endif
