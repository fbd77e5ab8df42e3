/*
 * locked_duplicate.h: ends an INSERT that waits for the lock of its duplicate.
 *
 * InnoDB waits for any lock of that row, and has no NOWAIT for inserts. PostgreSQL waits only for a transaction that has changed it.
 */
#ifndef KLUSTER_LOCKED_DUPLICATE_H
#define KLUSTER_LOCKED_DUPLICATE_H

#include "remote/connections/wait.h"

typedef struct KlusterWaitingInsert
{
	KlusterLongWait wait; /* first, so that it is found from there */
	Oid relid;
	const char *sql;
	const List *arbiters; /* names of MySQL's keys in which a duplicate is no error */
} KlusterWaitingInsert;

/* For its `wait`: stops the statement and raises its error, if the first duplicate is a row that nobody is writing. */
extern void kluster_look_for_duplicate(const KlusterLongWait *wait);

#endif
