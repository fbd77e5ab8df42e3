/* follow.h: finds rows again that have got other keys since they were found, as PostgreSQL follows the versions of a row. */
#ifndef KLUSTER_FOLLOW_H
#define KLUSTER_FOLLOW_H

#include "postgres.h"

#include "read/locking/locker.h"

/*
 * Returns those of the missed KlusterFoundRows that are still in the table, with their present keys. Locks those that have moved within their
 * distributed table. For a move between other partitions, it raises the error below, as PostgreSQL does.
 */
extern List *kluster_follow_rows(KlusterRowLocker *locker, const List *missed);

extern void kluster_raise_moved_row(void);

#endif
