/* lock_plan.h: what the plan of a scan needs so that its rows can be locked later. */
#ifndef KLUSTER_LOCK_PLAN_H
#define KLUSTER_LOCK_PLAN_H

#include "postgres.h"

#include "access/sysattr.h"
#include "nodes/pathnodes.h"

#include "read/deparse.h"
#include "read/indexes/route.h"

/* The stamps among the columns of a scan. No query can name cmin (system_column.h). */
#define KLUSTER_BIRTH_ATTRIBUTE MinCommandIdAttributeNumber
#define KLUSTER_VERSION_ATTRIBUTE MinTransactionIdAttributeNumber

/* The items of KLUSTER_SCAN_CANDIDATES. */
typedef enum KlusterLockItem
{
	KLUSTER_LOCK_FIELDS, /* the select list of the scan ... */
	KLUSTER_LOCK_ALIAS,	 /* ... and the alias in it */
	KLUSTER_LOCK_STRENGTH,
	KLUSTER_LOCK_POLICY,
	KLUSTER_LOCK_FLAGS
} KlusterLockItem;

typedef enum KlusterLockFlag
{
	KLUSTER_LOCKS_FOR_CHANGE = 1,
	KLUSTER_LOCKS_IN_ORDER = 2,
	KLUSTER_LOCKS_WITH_OTHERS = 4, /* tables, whose changes let PostgreSQL check the rows of this one again */
	KLUSTER_LOCKS_NAMED_CTID = 8,  /* the query must see the numbers of the rows */
	KLUSTER_LOCKS_BY_UNIQUE_KEY = 16,  /* the shard finds one row at most ... */
	KLUSTER_LOCKS_BY_PRIMARY_KEY = 32, /* ... by this key ... */
	KLUSTER_LOCKS_BY_KEY_ALONE = 64,   /* ... and no other condition */
	KLUSTER_LOCKS_AT_ONCE = 128,	   /* that row is needed for sure, so the scan tries to lock it */
	KLUSTER_LOCKS_FOR_CURSOR = 256,
	/* The statement can change rows between the scan and their turn, and then skips them. */
	KLUSTER_LOCKS_IN_TURN = 512,
	KLUSTER_LOCKS_FOR_MERGE = 1024 /* also one within WITH */
} KlusterLockFlag;

/* For a scan that locks all rows that it reads (kluster_locks_later()); NULL for others. */
extern const char *kluster_scan_lock_clause(PlannerInfo *root, RelOptInfo *rel);

/* Adds the columns that are needed to find a row again, and to check it. Like pull_varattnos(). */
extern void kluster_pull_lock_columns(PlannerInfo *root, const KlusterSelect *select, Bitmapset **columns);

/* Can one of these PlanRowMarks wait for a lock? */
extern bool kluster_has_waiting_mark(const List *marks);

/* Can a subquery wait for a commit? The statement must not find its rows, so it searches in its snapshot before it locks. */
extern bool kluster_has_waiting_subquery(const PlannerInfo *root);

/* Does the scan find one row at most? */
extern bool kluster_is_by_unique_key(RelOptInfo *rel, const KlusterRoute *route);

/* For a scan whose columns are complete. `local`: the conditions that the shard does not check. */
extern List *kluster_plan_candidates(PlannerInfo *root, const KlusterSelect *select,
									 const KlusterRoute *route, const List *local);

extern RowMarkType kluster_row_mark_type(RangeTblEntry *entry, LockClauseStrength strength);

#endif
