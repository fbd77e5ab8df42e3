/*
 * lease.h: the time for which the other compute nodes respect the advisory locks and the pending notifications of this one.
 *
 * The messenger renews the lease on the metadata server. It counts here from before the renewal was sent, and for the others from
 * after they have seen it. Each measures with its own clock. So the lease has ended here, and the sessions with advisory locks with
 * it, before another compute node removes their rows. A failover of the metadata server keeps the rows, and only delays a renewal.
 *
 * A term is a time in which the lease has never ended.
 */
#ifndef KLUSTER_LEASE_H
#define KLUSTER_LEASE_H

#include "postgres.h"

#include "storage/latch.h"

/* kluster.advisory_lock_lease, in seconds. */
extern int kluster_lease_seconds;

/* While no session relies on the lease. */
#define KLUSTER_RENEWALS_PER_LEASE 5

/* Requests shared memory and defines the parameter; called once when the module is loaded. */
extern void kluster_lease_init(void);

/* In ms; a clock that nobody sets, and that runs while the machine sleeps. */
extern int64 kluster_lease_clock(void);

/* A number for a row of this compute node. It is higher than all earlier ones. */
extern uint64 kluster_new_token(void);

/* In ms; 0: there is no lease. */
extern int64 kluster_lease_left(void);

extern uint64 kluster_lease_term(void);

/* Is this compute node alone (members.h), or without a metadata server? No round trip. */
extern bool kluster_needs_no_lease(void);

/* Returns the term, or 0 as soon as no lease is needed. Raises an error after kluster.failover_timeout. */
extern uint64 kluster_await_lease(void);

/* Has this term ended? The one in which a compute node is alone has no lease, and goes on with the first. */
extern bool kluster_is_term_over(uint64 term);

/* For the messenger: a renewal that was sent at this time of the clock has succeeded. */
extern void kluster_extend_lease(int64 sent_at, int seconds);

/* For the messenger: begins the next term, without a lease. */
extern void kluster_end_term(void);

/* For the messenger: this compute node is alone, and the term goes on without a lease. */
extern void kluster_waive_lease(void);

#endif
