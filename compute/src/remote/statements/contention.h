/*
 * contention.h: repeats statements on the metadata server after conflicts or a failover.
 */
#ifndef KLUSTER_CONTENTION_H
#define KLUSTER_CONTENTION_H

#include "postgres.h"

/*
 * Calls `attempt` until it succeeds. Repeats it after a deadlock or a lock wait timeout, for at most
 * kluster.ddl_lock_timeout. Repeats it if the connection is lost or its server is read-only, for at most
 * kluster.failover_timeout.
 *
 * `attempt` must start from the beginning each time. A single statement had no effect, or was executed
 * completely and only its answer was lost. A MySQL transaction may still be open and must be rolled back
 * first.
 */
extern void kluster_insist(void (*attempt)(void *argument), void *argument);

#endif
