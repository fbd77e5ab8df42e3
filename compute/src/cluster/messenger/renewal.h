/*
 * renewal.h: the row of this compute node's lease on the metadata server (lease.h).
 */
#ifndef KLUSTER_RENEWAL_H
#define KLUSTER_RENEWAL_H

#include "postgres.h"

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_renewal_init(void);

/* Renews the lease, or gets one if this compute node may have one. */
extern void kluster_renew_lease(void);

/* Ends the sessions with advisory locks if the lease has run out. Needs no round trip. */
extern void kluster_watch_lease(void);

/* This compute node is alone. */
extern void kluster_rest_lease(void);

#endif
