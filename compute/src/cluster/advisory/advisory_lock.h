/*
 * advisory_lock.h: the key and the mode of an advisory lock.
 */
#ifndef KLUSTER_ADVISORY_LOCK_H
#define KLUSTER_ADVISORY_LOCK_H

#include "postgres.h"

#include "storage/lock.h"

typedef struct KlusterAdvisoryLock
{
	LOCKTAG tag;
	LOCKMODE mode; /* ShareLock or ExclusiveLock */
} KlusterAdvisoryLock;

/* The last field of the tag, as in PostgreSQL: the key is a bigint, or two integers. Higher values are for the extension. */
#define KLUSTER_ONE_KEY 1
#define KLUSTER_TWO_KEYS 2

/* The locks for creating the tables with the rows of materialized views, and with large objects. */
#define KLUSTER_VIEW_ROWS_KEY 3

#endif
