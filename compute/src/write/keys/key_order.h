/*
 * key_order.h: an UPDATE must not give a row the value of a global key that another one has not given up yet.
 *
 * PostgreSQL checks row by row, in the order of its scan. The order of partitions means nothing to an application, so the statement counts
 * as going through its rows by their former values: `n = n - 1` works, and `n = n + 1` fails. The actions of foreign keys run in the real
 * order, so a referenced key must also hold in that one.
 */
#ifndef KLUSTER_KEY_ORDER_H
#define KLUSTER_KEY_ORDER_H

#include "postgres.h"

#include "nodes/execnodes.h"

/* The orders in which the key must hold. */
#define KLUSTER_REAL_ORDER 1
#define KLUSTER_ORDER_OF_VALUES 2
/* With both: one is enough. The plan of a MERGE decides whether it follows its source or its target. */
#define KLUSTER_EITHER_ORDER 4

/* `keys`: KlusterWrittenKeys of the table. Needs a memory context for one row. */
extern void kluster_note_key_change(const PlanState *part, const List *keys, TupleTableSlot *before,
									TupleTableSlot *after, int orders);

/* At the end of the statement: raises the error for a duplicate. */
extern void kluster_check_key_order(const EState *estate);

#endif
