/*
 * quota.h: how many connections to the metadata server the sessions of this compute node have, and for how long.
 *
 * All clusters share that server. So the sessions of a node have a quota, and wait while it is used up. A connection rests between
 * its uses, and a timer closes it after a second. The time doubles for a session that soon needs it again. Near the quota nothing
 * rests, so a session waits only for work in progress. Background workers have no quota, because the sessions depend on them.
 */
#ifndef KLUSTER_QUOTA_H
#define KLUSTER_QUOTA_H

#include "postgres.h"

#include <signal.h>

/* That of the timer. PostgreSQL uses no real-time signal. */
#define KLUSTER_REST_SIGNAL (SIGRTMIN + 5)

/* What one connection has of the quota. All zero at first; its address must not change. */
typedef struct KlusterShare
{
	volatile sig_atomic_t state;
	volatile pgsocket socket;
	volatile int64 rests_until;
	int doublings;
	bool is_listed;
	struct KlusterShare *next;
} KlusterShare;

/* Before connecting. `patience`: in ms; raises an error after it. */
extern void kluster_take_share(KlusterShare *share, long patience);

/* Before the socket is closed. Never fails. */
extern void kluster_return_share(KlusterShare *share);

/* Returns false if the connection should be closed instead. */
extern bool kluster_begin_rest(KlusterShare *share, pgsocket socket);

/* Returns false if the timer has shut the socket down. */
extern bool kluster_end_rest(KlusterShare *share);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_quota_init(void);

#endif
