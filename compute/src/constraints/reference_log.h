/*
 * reference_log.h: collects the changes of a statement that concern foreign keys, and enforces these keys at
 * its end.
 *
 * The changes of actions, such as ON DELETE CASCADE, go to the same logs, so a cascade of any depth is a loop and no recursion.
 * reference_turn.h has the order. The logs use temporary files beyond work_mem.
 */
#ifndef KLUSTER_REFERENCE_LOG_H
#define KLUSTER_REFERENCE_LOG_H

#include "postgres.h"

#include "nodes/execnodes.h"

/* The logs for a table that the statement changes; NIL if it has no foreign key. */
extern List *kluster_begin_references(EState *estate, Relation relation);

/* Is one of the logs for a key that refers to the table? */
extern bool kluster_is_referenced(const List *logs);

/* `before`: NULL for a new row, which need not have been stored; `after`: NULL for a deleted row. */
extern void kluster_log_change(const List *logs, HeapTuple before, TupleTableSlot *after);

/* For the former partition of a row that an UPDATE of `root` moves. The new partition logs a new row. */
extern void kluster_log_move(const List *logs, HeapTuple before, TupleTableSlot *after, Oid root);

/* Call it at the end of the statement, when the shards have all its changes. */
extern void kluster_enforce_references(EState *estate);

/* Is a statement with logs running? */
extern bool kluster_has_logging_statements(void);

/* Do actions or checks still wait among its AFTER triggers? */
extern bool kluster_has_turns_left(const EState *estate);

#endif
