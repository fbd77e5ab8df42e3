/* lock_text.h: the parts of the statements that lock rows. */
#ifndef KLUSTER_LOCK_TEXT_H
#define KLUSTER_LOCK_TEXT_H

#include "postgres.h"

#include "read/locking/locker.h"

/* "`a`,`b`" */
extern char *kluster_locked_keys(const KlusterRowLocker *locker);

/* The literals of KlusterFoundRow.key. */
extern List *kluster_key_parts(const char *key);

typedef enum KlusterKeyTest
{
	KLUSTER_BY_KEY = 0,
	KLUSTER_WITH_BIRTH = 1,
	/* InnoDB releases a row that fails the other conditions only if it was read as a part of a range. */
	KLUSTER_AS_RANGE = 2
} KlusterKeyTest;

/* The condition for KlusterFoundRows. `tests`: KlusterKeyTests. */
extern char *kluster_found_condition(const KlusterRowLocker *locker, const List *rows, int tests);

/* Such as " FOR SHARE NOWAIT". */
extern char *kluster_lock_clause(LockClauseStrength strength, LockWaitPolicy policy);

/* Does the locker take only the entries in KLUSTER_KEY_LOCK, and not the rows? */
extern bool kluster_locks_only_keys(const KlusterRowLocker *locker);

/* A condition that locks the entry of the row with this alias. It is false if the entry is skipped or gone. */
extern char *kluster_entry_lock_text(const KlusterRowLocker *locker, const char *alias,
									 LockClauseStrength strength, LockWaitPolicy policy);

/* For a locked row: the condition that the snapshot of the transaction has it in this version. */
extern char *kluster_in_snapshot_text(const KlusterRowLocker *locker);

/*
 * For a row that is read without a lock: a condition that locks it if this needs no wait. It is true if the row then is as it was read, in its
 * stamps and in these attribute numbers. Of the two locks of FOR UPDATE it takes both or none. Only for READ COMMITTED.
 */
extern char *
kluster_attempt_text(const KlusterRowLocker *locker, LockClauseStrength strength, const Bitmapset *compared);

#endif
