/*
 * modify.h: INSERT, and row-by-row UPDATE and DELETE.
 */
#ifndef KLUSTER_MODIFY_H
#define KLUSTER_MODIFY_H

#include "postgres.h"

#include "nodes/execnodes.h"
#include "nodes/pathnodes.h"

#include "base/compat.h"
#include "read/own_changes.h"

extern List *kluster_plan_modify(PlannerInfo *root, ModifyTable *plan, Index table, int subplan);
extern void
kluster_begin_modify(ModifyTableState *state, ResultRelInfo *target, List *private, int subplan, int flags);
extern void kluster_begin_insert(ModifyTableState *state, ResultRelInfo *target);
extern TupleTableSlot *
kluster_insert(EState *estate, ResultRelInfo *target, TupleTableSlot *slot, TupleTableSlot *plan_slot);
extern TupleTableSlot **kluster_insert_batch(EState *estate, ResultRelInfo *target, TupleTableSlot **slots,
											 TupleTableSlot **plan_slots, int *count);

/* Maximum number of rows in one statement for a shard. */
extern int kluster_batch_rows(ResultRelInfo *target);

/*
 * Number of rows that PostgreSQL must keep for kluster_insert_batch(). Rows that are collected as text need
 * no copies.
 */
extern int kluster_copied_rows(ResultRelInfo *target);
extern TupleTableSlot *
kluster_update(EState *estate, ResultRelInfo *target, TupleTableSlot *slot, TupleTableSlot *plan_slot);
extern TupleTableSlot *
kluster_delete(EState *estate, ResultRelInfo *target, TupleTableSlot *slot, TupleTableSlot *plan_slot);
extern void kluster_end_modify(EState *estate, ResultRelInfo *target);
extern void kluster_explain_modify(ModifyTableState *state, ResultRelInfo *target, List *private, int subplan,
								   ExplainState *explain);

/*
 * Executes changing WITH queries whose results are not read. PostgreSQL would execute them later
 * (execMain.c), and then finds nothing left to do.
 */
extern void kluster_execute_rest(EState *estate);

/* May a running statement still send rows to this table? */
extern bool kluster_is_being_changed(Oid relid);

/* direct_modify.c: UPDATE and DELETE as one statement. */
extern bool kluster_plan_direct(PlannerInfo *root, ModifyTable *plan, Index table, int subplan);
extern void kluster_begin_direct(ForeignScanState *node, int flags);
extern TupleTableSlot *kluster_iterate_direct(ForeignScanState *node);
extern void kluster_link_direct(ModifyTableState *state);
extern void kluster_end_direct(ForeignScanState *node);
extern void kluster_explain_direct(ForeignScanState *node, ExplainState *explain);

#endif
