/*
 * rest.h: closes the connections of sessions to the metadata server, which all clusters share, when they are not used.
 *
 * A connection rests between its uses, and a timer closes it after a second. The time doubles for a session that soon needs it
 * again, and shrinks while the node has many connections. No session waits for the connection of another one, which may wait for
 * it in turn. Background workers keep theirs.
 */
#ifndef KLUSTER_REST_H
#define KLUSTER_REST_H

#include "postgres.h"

#include <signal.h>

/* That of the timer. PostgreSQL uses no real-time signal. */
#define KLUSTER_REST_SIGNAL (SIGRTMIN + 5)

/* Of one connection. All zero at first; its address must not change. */
typedef struct KlusterRest
{
	volatile sig_atomic_t state;
	volatile pgsocket socket;
	volatile int64 rests_until;
	int doublings;
	bool is_listed;
	struct KlusterRest *next;
} KlusterRest;

extern void kluster_note_opening(KlusterRest *rest);

/* Before the socket is closed. Never fails. */
extern void kluster_note_closing(KlusterRest *rest);

/* Returns false if the connection should be closed instead. */
extern bool kluster_begin_rest(KlusterRest *rest, pgsocket socket);

/* Returns false if the timer has shut the socket down. */
extern bool kluster_end_rest(KlusterRest *rest);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_rest_init(void);

#endif
