/*
 * expiry.h: ends the advisory locks and the pending notifications of compute nodes whose lease has run out (lease.h).
 */
#ifndef KLUSTER_EXPIRY_H
#define KLUSTER_EXPIRY_H

#include "postgres.h"

extern void kluster_expire_leases(void);

/* In ms; the time between two calls. */
extern int kluster_expiry_pause(void);

#endif
