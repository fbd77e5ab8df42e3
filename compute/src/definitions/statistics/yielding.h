/*
 * yielding.h: lets a background process hold locks without being in anybody's way.
 */
#ifndef KLUSTER_YIELDING_H
#define KLUSTER_YIELDING_H

#include "postgres.h"

/* From now on PostgreSQL treats this process like autovacuum: CREATE DATABASE and DROP DATABASE end it, and long waiters cancel it. */
extern void kluster_begin_yielding(void);

/*
 * Takes ShareUpdateExclusiveLock on this compute node, if nobody is in the way. The process is cancelled at once when another one waits
 * for such a lock.
 */
extern bool kluster_lock_yielding(Oid relid);

/* Call it before the transaction ends. */
extern void kluster_stop_watching_locks(void);

#endif
