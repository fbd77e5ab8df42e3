/*
 * held_rows.h: the rows that this transaction has locked last.
 *
 * Applications often lock a row and then change it by its key. Such a change cannot wait, so it needs no attempt at the lock.
 */
#ifndef KLUSTER_HELD_ROWS_H
#define KLUSTER_HELD_ROWS_H

#include "postgres.h"

#include "read/locking/locker.h"

/* The row with this KlusterFoundRow.key has got the lock of the locker. */
extern void kluster_note_held_row(const KlusterRowLocker *locker, const char *key);

/* Does the condition name the primary key of a row that is known to have at least this lock? */
extern bool
kluster_names_held_row(const KlusterRowLocker *locker, const char *condition, LockClauseStrength strength);

#endif
