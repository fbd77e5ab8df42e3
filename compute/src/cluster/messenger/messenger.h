/*
 * messenger.h: the background process that keeps the lease of this compute node, delivers notifications, and starts the search for
 * deadlocks and the responder. While the compute node is alone, it asks no server.
 */
#ifndef KLUSTER_MESSENGER_H
#define KLUSTER_MESSENGER_H

#include "postgres.h"

/* Requests shared memory and registers the process; called once when the module is loaded. */
extern void kluster_messenger_init(void);

#endif
