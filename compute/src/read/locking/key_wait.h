/*
 * key_wait.h: waits for the holders of FOR KEY SHARE, before FOR UPDATE takes the row.
 *
 * They may still update the row, so the waiter must not hold it. Nor may it get the entry first, because the holder of the row may still
 * delete it. InnoDB keeps each lock for which it has waited. So another connection waits.
 */
#ifndef KLUSTER_KEY_WAIT_H
#define KLUSTER_KEY_WAIT_H

#include "postgres.h"

#include "read/locking/locker.h"

/* Returns when no other transaction shares the keys of the KlusterFoundRows. */
extern void kluster_await_key_sharers(const KlusterRowLocker *locker, const List *rows);

#endif
