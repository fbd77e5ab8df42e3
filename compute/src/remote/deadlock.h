/*
 * deadlock.h: ends deadlocks over several shards.
 */
#ifndef KLUSTER_DEADLOCK_H
#define KLUSTER_DEADLOCK_H

#include "remote/remote.h"

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_deadlock_init(void);

/*
 * Call it at least every KLUSTER_LOOK_MILLISECONDS while a statement waits for this connection. Raises deadlock_detected if
 * this transaction must end so that others can continue.
 */
extern void kluster_check_deadlock(KlusterConnection *connection);

#endif
