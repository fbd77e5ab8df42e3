/* recheck.h: locks the rows of an UPDATE or DELETE after all its joins and conditions, and checks those again that others have changed meanwhile. */
#ifndef KLUSTER_RECHECK_H
#define KLUSTER_RECHECK_H

#include "postgres.h"

#include "nodes/execnodes.h"

#include "read/calls.h"
#include "write/modify_state.h"

/* Puts this step between the node and the plan that delivers its rows. */
extern void kluster_lock_before_change(ModifyTableState *state, KlusterCalls calls);

/* Its parts, for MERGE. This one gives each target the candidates of its scan. */
extern void kluster_find_candidates(ModifyTableState *state);

extern ResultRelInfo *kluster_target_of_row(ModifyTableState *state, TupleTableSlot *row);

/* Without BEFORE triggers, PostgreSQL checks the new row in this way before it asks for the lock. */
extern void kluster_check_unlocked_row(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *after);

/* What the plan delivers for the newest version of the row that was locked last; NULL: nothing. */
extern TupleTableSlot *
kluster_check_row_again(ModifyTableState *state, KlusterModify *found_by, TupleTableSlot *row);

#endif
