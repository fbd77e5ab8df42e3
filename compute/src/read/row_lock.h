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
extern bool kluster_locks_row_by_row(PlannerInfo *root);

/* Can the rows of this table of the query be found again? */
extern bool kluster_can_lock_later(PlannerInfo *root, Index table);

/*
 * For the plan of a scan: a SELECT of the same columns without conditions (empty if the scan has not all columns), and the
 * kind of lock. `in_order`: rows are used in the order of the scan, so only a few are read at first.
 */
extern List *
kluster_plan_candidates(const char *select, const char *locking, LockClauseStrength strength, bool in_order);

/* `private`: data from the plan. NIL: the scan itself locks its rows, or none are locked. */
extern KlusterCandidates *kluster_begin_candidates(Relation relation, List *private);

/* Adds a limit to the statement if only a few rows are read at first. */
extern const char *kluster_limit_candidates(KlusterCandidates *candidates, const char *sql);

/*
 * Records the row in the slot and gives it a ctid with which it can be found again. Returns false if the row
 * was returned before.
 */
extern bool kluster_note_candidate(const struct KlusterScan *scan, TupleTableSlot *slot, char **values,
								   unsigned long *lengths);

/* Call it when all rows are read: can there be more rows after the limit? The next statement reads them. */
extern bool kluster_expects_candidates(KlusterCandidates *candidates);

/* Call it when the scan is restarted. */
extern void kluster_forget_candidates(KlusterCandidates *candidates);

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
