/*
 * searched_change.h: an UPDATE or DELETE whose condition and values the shard computes.
 *
 * Its rows are found without locks, and then changed by their keys. The shard checks the condition again with the change.
 */
#ifndef KLUSTER_SEARCHED_CHANGE_H
#define KLUSTER_SEARCHED_CHANGE_H

#include "postgres.h"

#include "read/locking/locker.h"
#include "write/assigned_keys.h"
#include "write/sending/targets.h"

typedef struct KlusterSearchedChange
{
	KlusterChange change;	  /* as one statement, with the stamps */
	KlusterRowLocker *locker; /* NULL: it must be sent as it is */
	const char *head;		  /* its text before " WHERE" */
	KlusterRowSearch search;
	const KlusterAssignedKeys *keys; /* the caller sets it; NULL: no column of a foreign key is assigned */
	KlusterFinder *finder;			 /* NULL: not started */
	const List *together;			 /* the changes of all partitions; NIL: there is only this one */
	HTAB *followed; /* the keys of the rows that others of these have followed here; NULL: none */
} KlusterSearchedChange;

/* `assigned`: attribute numbers. */
extern KlusterSearchedChange *
kluster_begin_searched(const KlusterChange *change, const char *alias, const List *assigned);

/* For a change by a unique key: does it in one request, unless it would have to wait. `flags`: KlusterLockFlags. */
extern bool kluster_attempt_searched(KlusterSearchedChange *searched, int flags, uint64 *affected);

/* Finds the rows of several KlusterSearchedChanges at one moment. `is_by_key`: together they have one row at most (consistent_read.h). */
extern void kluster_find_together(const List *changes, bool is_by_key);

/* Returns the number of rows. With `defers` they are only locked so far (deferral.h), and not counted. */
extern uint64 kluster_change_searched(KlusterSearchedChange *searched, bool defers);

#endif
