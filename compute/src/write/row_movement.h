/*
 * row_movement.h: UPDATE that moves a row to another partition.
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

#endif
