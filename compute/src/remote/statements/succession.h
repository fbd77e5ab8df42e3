/*
 * succession.h: ends the session of a lost connection before its work is repeated.
 *
 * Such a session goes on with its statement, or has not even received it yet. Outside of a branch that statement would commit, perhaps
 * long after its repetition. So a session that writes in this way has a user lock, and its successor ends it before it does anything.
 */
#ifndef KLUSTER_SUCCESSION_H
#define KLUSTER_SUCCESSION_H

#include "postgres.h"

#include "remote/connection.h"

/* The seat of kluster_ddl_connection(). Further connections of the process to the same shard have higher ones. */
#define KLUSTER_DDL_SEAT 0

/* Ends another session that has the seat. `settings`: a statement to send along, or NULL. */
extern void kluster_take_seat(KlusterConnection *connection, int seat, const char *settings);

/* The same, but leaves the seat free. */
extern void kluster_clear_seat(KlusterConnection *connection, int seat);

/* kluster_ddl_connection() on its seat. */
extern KlusterConnection *kluster_seated_connection(uint32 shard);

#endif
