/*
 * failure.h: errors of a shard as errors of PostgreSQL.
 */
#ifndef KLUSTER_FAILURE_H
#define KLUSTER_FAILURE_H

#include "remote/connections/state.h"

/* Errors of MySQL that the client library does not name. */
#define KLUSTER_ER_QUERY_TIMEOUT 3024
#define KLUSTER_ER_LOCK_NOWAIT 3572

/*
 * MySQL's error while the shard's group changes its primary and refuses all statements. The client library
 * has no name for it.
 */
#define KLUSTER_GROUP_MOVES 4094

/*
 * Handles a failed statement or a lost connection: updates the state of the transaction and raises the error.
 */
pg_noreturn extern void kluster_fail(KlusterConnection *connection, const char *sql);

/* The same for a connection that was closed before. */
pg_noreturn extern void kluster_lost(KlusterConnection *connection);

/* Raises the error of the client library. */
pg_noreturn extern void kluster_raise(KlusterConnection *connection, const char *sql);

/* The error code of the failed statement; CR_SERVER_LOST if there is no connection. */
extern unsigned int kluster_error_code(KlusterConnection *connection);

/* Why the connection was lost, for messages. */
extern const char *kluster_loss(KlusterConnection *connection);

/* Does this error code mean that the connection was lost? */
extern bool kluster_is_connection_failure(unsigned int code);

#endif
