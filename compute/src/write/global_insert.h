/*
 * global_insert.h: checks the global keys (table/global_key.h) of a new row at once.
 *
 * Two sessions that store equal values in different partitions would each wait for the row of the other. So one that meets a lock takes
 * its own row back before it waits. This needs a request for each row. It is done for statements with one row, and for ON CONFLICT,
 * which must not fail. Other rows are checked together, at the end of their statement.
 */
#ifndef KLUSTER_GLOBAL_INSERT_H
#define KLUSTER_GLOBAL_INSERT_H

#include "postgres.h"

#include "write/modify_state.h"

/* Sets the members of the state that say which keys are checked in this way. `plan`: NULL for COPY. */
extern void kluster_prepare_global_keys(KlusterModify *modify, const ModifyTable *plan);

/*
 * For ON CONFLICT: a row in another partition with the values of an arbiter, in the current memory context; NULL if the transaction sees
 * none. For DO UPDATE it has all columns, and is not locked.
 */
extern TupleTableSlot *kluster_find_rival(KlusterModify *modify, TupleTableSlot *row);

/* For ON CONFLICT, after a wait: the awaited writer may have moved its row here. Arbiters of the shard do not count; they refuse the row. */
extern bool kluster_has_rival_in_own_part(KlusterModify *modify, TupleTableSlot *row);

/*
 * After a revocable INSERT: returns whether the row stays. Otherwise it is taken back, and must be sent again unless `modify->rival`
 * is set. Raises the error for a duplicate. `attempt`: counts from 0.
 */
extern bool kluster_keep_new_row(KlusterModify *modify, TupleTableSlot *row, int attempt);

#endif
