/*
 * ddl_replay.h: applies the schema changes of other compute nodes.
 */
#ifndef KLUSTER_DDL_REPLAY_H
#define KLUSTER_DDL_REPLAY_H

#include "postgres.h"

#include "nodes/nodes.h"

/* Does the object of the statement (a database or a role) exist already, so that the statement would fail? */
extern bool kluster_needs_no_replay(Node *statement);

/* Does this compute node know the address of the definitions log? */
extern bool kluster_can_follow(void);

/* Lets a client wait until this compute node has applied the log. `status`: the result of its authentication. */
extern void kluster_admit(const char *user, int status);

/*
 * Ends the sessions of all users except superusers. New sessions wait until everything is applied. Only for
 * the launcher.
 */
extern void kluster_keep_clients_out(void);

/* What else the launcher does when it has applied the log, outside of a transaction. Set once when the module is loaded. */
extern void (*kluster_after_log_round)(void);

/* Registers the launcher; called once when the module is loaded. */
extern void kluster_replay_init(void);

#endif
