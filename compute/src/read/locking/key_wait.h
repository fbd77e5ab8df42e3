/* key_wait.h: waits for locks without getting them. InnoDB keeps each lock for which it has waited, so another connection waits. */
#ifndef KLUSTER_KEY_WAIT_H
#define KLUSTER_KEY_WAIT_H

#include "postgres.h"

#include "read/locking/locker.h"

/*
 * Returns when no other transaction has FOR KEY SHARE on the KlusterFoundRows. Those may still update a row, so FOR UPDATE must not hold it meanwhile. Nor may it
 * get the entry first, because the holder of the row may still delete it.
 *
 * It waits only for a single row, and returns false for several: the wait could end at one that this transaction shares.
 */
extern bool kluster_await_key_sharers(KlusterRowLocker *locker, const List *rows);

/* For rows that other transactions have changed: returns when these have ended. */
extern void kluster_await_writers(const KlusterRowLocker *locker, const List *rows);

#endif
