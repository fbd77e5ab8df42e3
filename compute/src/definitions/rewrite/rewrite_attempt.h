/*
 * rewrite_attempt.h: parts of a rewrite that may fail without ending the statement.
 */
#ifndef KLUSTER_REWRITE_ATTEMPT_H
#define KLUSTER_REWRITE_ATTEMPT_H

#include "postgres.h"

typedef void (*KlusterAttempt)(void *argument);

/* Runs it in a subtransaction, in the current memory context. Returns its error; NULL if it has succeeded. */
extern ErrorData *kluster_try(KlusterAttempt attempt, void *argument);

/* The same, but repeats it while a shard gets a new primary. */
extern ErrorData *kluster_try_through_failover(KlusterAttempt attempt, void *argument);

/* Sleeps; a cancel ends it. */
extern void kluster_pause(long milliseconds);

#endif
