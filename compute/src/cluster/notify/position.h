/*
 * position.h: how far this compute node is in the notifications of the cluster, and which of its sessions send and listen.
 */
#ifndef KLUSTER_NOTIFY_POSITION_H
#define KLUSTER_NOTIFY_POSITION_H

#include "postgres.h"

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_position_init(void);

/* The last position that PostgreSQL has got, or that was skipped. */
extern uint64 kluster_delivered_position(void);

/* Goes on to this position if it is the next one. */
extern void kluster_pass_position(uint64 position);

/* For the messenger, when this compute node begins or has missed some. */
extern void kluster_jump_to_position(uint64 position);

/* Waits until this position is the next one; false after the time. Ignores cancels. */
extern bool kluster_await_turn(uint64 position, int milliseconds);

/* Waits, at most for this time, until the messenger has delivered what is committed now. */
extern void kluster_await_delivery(int milliseconds);

/* For the messenger: it answers the requests that were made before it has read the notifications. */
extern uint64 kluster_delivery_requests(void);
extern void kluster_answer_delivery_requests(uint64 requests);

/* This session takes care of the row with this token; 0: of none. */
extern void kluster_show_sender(uint64 token);
extern bool kluster_has_sender(uint64 token);

/* A session counts as a listener until UNLISTEN * or DISCARD ALL. */
extern void kluster_show_listener(bool listens);
extern bool kluster_is_listener(void);
extern bool kluster_has_listeners(void);

/* Ends their sessions, because nothing else tells them that they have missed notifications. */
extern void kluster_end_listeners(void);

#endif
