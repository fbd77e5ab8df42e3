/*
 * expiry.h: ends the advisory locks and the pending notifications of compute nodes whose lease has run out (lease.h).
 */
#ifndef KLUSTER_EXPIRY_H
#define KLUSTER_EXPIRY_H

#include "postgres.h"

/* Call it about once a second. */
extern void kluster_expire_leases(void);

#endif
