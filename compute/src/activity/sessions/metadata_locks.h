/*
 * metadata_locks.h: which of MySQL's metadata locks conflict. performance_schema lists the locks, but not who waits for whom.
 */
#ifndef KLUSTER_METADATA_LOCKS_H
#define KLUSTER_METADATA_LOCKS_H

#include "postgres.h"

/* Must a request wait for a granted lock on the same object? The texts are OBJECT_TYPE and LOCK_TYPE. */
extern bool kluster_waits_for_granted(const char *object, const char *wanted, const char *held);

/* ... or let another waiting request go first? */
extern bool kluster_waits_for_pending(const char *object, const char *wanted, const char *other);

#endif
