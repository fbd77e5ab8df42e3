/*
 * row_lock.h: row locks for SELECT ... FOR UPDATE and similar statements.
 */
#ifndef KLUSTER_ROW_LOCK_H
#define KLUSTER_ROW_LOCK_H

#include "postgres.h"

#include "nodes/execnodes.h"
#include "nodes/pathnodes.h"

/* Rows that a scan has returned without locks and that may be locked later. */
typedef struct KlusterCandidates KlusterCandidates;
struct KlusterScan;

/*
 * Are only the rows in the result of the query locked, as in PostgreSQL? Otherwise the scans lock all rows
 * that they read, which needs no further statements.
 */
extern bool kluster_locks_later(PlannerInfo *root);

/* Can the rows of this table of the query be found again? */
extern bool kluster_can_lock_later(PlannerInfo *root, Index table);

/*
 * For the plan of a scan: a SELECT of the same columns without conditions (empty if the scan has not all columns), and the
 * kind of lock.
 */
extern List *kluster_plan_candidates(const char *select, const char *locking, LockClauseStrength strength);

/* `private`: data from the plan. NIL: the scan itself locks its rows, or none are locked. */
extern KlusterCandidates *kluster_begin_candidates(Relation relation, List *private);

/* Records the row in the slot and gives it a ctid with which it can be found again. */
extern void kluster_note_candidate(const struct KlusterScan *scan, TupleTableSlot *slot, char **values,
								   unsigned long *lengths);

/*
 * Locks a row that a scan has returned and stores its current version in the slot. The slot stays empty if
 * the row was deleted or is skipped.
 */
extern void
kluster_lock_row(EState *estate, ExecRowMark *mark, Datum row, TupleTableSlot *slot, bool *updated);

extern RowMarkType kluster_row_mark_type(RangeTblEntry *entry, LockClauseStrength strength);

/* True while the query of a cursor or of a loop of PL/pgSQL is planned. */
extern bool kluster_plans_cursor;

/* Can this transaction change rows between the scan and their turn? PostgreSQL then skips them. */
extern bool kluster_may_change_meanwhile(const PlannerInfo *root);

#endif
