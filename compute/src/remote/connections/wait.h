/*
 * wait.h: waits for the socket of a connection.
 */
#ifndef KLUSTER_WAIT_H
#define KLUSTER_WAIT_H

#include "remote/connections/state.h"

/*
 * Waits until the suspended operation can continue. Returns the MYSQL_WAIT_* that occurred. Returns
 * MYSQL_WAIT_TIMEOUT at the time `until` (0: no limit), or when a failover makes waiting useless. Can be
 * interrupted.
 */
extern int kluster_wait(KlusterConnection *connection, int wishes, TimestampTz until);

/* What a statement does after each KLUSTER_LOOK_MILLISECONDS without an answer. It may raise an error, like a cancel. */
typedef struct KlusterLongWait
{
	KlusterConnection *connection;
	void (*look)(const struct KlusterLongWait *wait);
} KlusterLongWait;

/* NULL: nothing. Whoever sets it resets it, also after an error. */
extern const KlusterLongWait *kluster_long_wait;

/*
 * Has the topology changed to another server? The old one may hang for ever, because it was replaced for not
 * answering. For a replica: has it stopped answering?
 */
extern bool kluster_has_moved(KlusterConnection *connection);

/* Closes the connection to a replaced server and raises an error. */
extern void kluster_give_up(KlusterConnection *connection);

/* Deadline for the cleanup after an error, which must be short. */
extern TimestampTz kluster_cleanup_end(void);

/* Waits until the server has sent something or the latch is set, for at most this time. */
extern void kluster_await_socket(KlusterConnection *connection, long milliseconds);

#endif
