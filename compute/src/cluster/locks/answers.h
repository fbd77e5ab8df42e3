/*
 * answers.h: a session waits for the other compute nodes.
 */
#ifndef KLUSTER_ANSWERS_H
#define KLUSTER_ANSWERS_H

#include "postgres.h"

#include "datatype/timestamp.h"

#include "cluster/locks/lockers.h"

/* The node that takes new locks before all others, so that two sessions queue there instead of blocking each other. */
extern uint32 kluster_first_node(void);

/*
 * Waits until the node `only` (0: each other node) holds the locks. Goes on without nodes that are silent, and returns false if
 * there was one. Raises the errors of the others, and obeys lock_timeout, which counts from `since`. `relation`: for messages.
 */
extern bool
kluster_await_answers(const KlusterLocker *locker, uint32 only, TimestampTz since, const char *relation);

/* Waits until the other nodes have released the locks of a transaction that has ended. Raises no cancel. */
extern void kluster_await_release(uint64 token, TimestampTz until);

#endif
