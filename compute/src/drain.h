/*
 * drain.h: lets applications leave a compute node that will stop.
 *
 * A session of the manager sets kluster.drain. The value holds for the whole server, but only as long as this session lives, so
 * neither a killed manager nor a restart can leave it behind.
 *
 * - announce: kluster.health says `draining`, which load balancers learn from the agent. Everything works as before.
 * - dismiss: also refuses logins with 57P03, and ends each session with 57P01 when it is between two transactions. Nothing that its
 *   client has sent after the last ReadyForQuery has run. kluster.health says `drained` when no session is left, and
 *   the node has given back the values of sequences that it held.
 *
 * This concerns neither Kluster's own sessions nor those on the local socket. The clients of a pooler must stay connected during a
 * restart, so the manager deals with the pooler itself.
 *
 * Only the manager can tell a shard that is down from one that only this node cannot reach. It sets kluster.reached_shards then, and
 * kluster.health says `cut_off` until the manager takes this back or has not repeated it for some time.
 */
#ifndef KLUSTER_DRAIN_H
#define KLUSTER_DRAIN_H

#include "postgres.h"

/* After a successful login over TCP. Not for the manager. */
extern void kluster_admit_unless_drained(void);

extern bool kluster_dismisses(void);

/* For each message that is logged, before the client gets it. */
extern void kluster_explain_dismissal(ErrorData *message);

/* Defines the parameters and requests shared memory; called once when the module is loaded. */
extern void kluster_drain_init(void);

#endif
