/*
 * locking_search.h: searches whose rows are locked, in READ COMMITTED.
 *
 * A locking read of MySQL follows the newest entries of its index. It misses a row whose entry another transaction moves to a place
 * that it has passed, although the row matches before and after. It also locks the entry before the row, and so deadlocks with
 * those who have the row and change the entry. So the index is read without locks, at one moment. Each row is then locked by its
 * primary key, and checked again, as in PostgreSQL.
 */
#ifndef KLUSTER_LOCKING_SEARCH_H
#define KLUSTER_LOCKING_SEARCH_H

#include "postgres.h"

#include "read/scan.h"

/* Returns a statement of the scan in that form, with a hint instead (moving_rows.h), or unchanged. */
extern const char *kluster_locking_search(const KlusterScan *scan, const char *sql);

/*
 * Call it before a direct change sends `sql`. MySQL would read the index with locks also in a subquery of a change, so the rows are
 * locked by a statement of their own, and cannot move any more. Returns a hint for the change instead, or NULL.
 */
extern const char *kluster_guard_change(const ForeignScanState *node, const Node *safeguard, const char *sql);

/*
 * Call it before a scan or a direct change sends `sql`. If this checks a foreign key or runs its action, it must follow the newest
 * entries of any index. So the committed rows are locked first in the way above, and cannot move any more.
 */
extern void kluster_hold_referencing_rows(const ForeignScanState *node, const char *sql);

#endif
