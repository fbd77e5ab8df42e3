/*
 * deadlock.h: ends deadlocks over several shards.
 */
#ifndef KLUSTER_DEADLOCK_H
#define KLUSTER_DEADLOCK_H

#include "remote/connections/state.h"

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_deadlock_init(void);

/*
 * Call it at least every KLUSTER_LOOK_MILLISECONDS while a statement waits for this connection. Raises deadlock_detected if
 * this transaction must end so that others can continue.
 */
extern void kluster_check_deadlock(KlusterConnection *connection);

/* For the worker: replaces the list of transactions (String nodes) that must end. `searched_at`: when its search began. */
extern void kluster_list_victims(List *victims, TimestampTz searched_at);

/* For the worker: has a backend with several branches waited within this time? */
extern bool kluster_has_somebody_waited(int milliseconds);

/* Records whether there is a worker. Returns whether there was one before. */
extern bool kluster_set_deadlock_worker(bool has_worker);

/* For the victim of a deadlock: raises a serialization failure if it has locked rows that it has only read, as PostgreSQL never does. */
extern void kluster_blame_read_locks(const KlusterConnection *connection);

#endif
