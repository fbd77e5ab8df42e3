/*
 * settle.h: ends a statement whose answer nobody wants any more.
 */
#ifndef KLUSTER_SETTLE_H
#define KLUSTER_SETTLE_H

#include "remote/connections/state.h"

/*
 * Prepares a connection with an unfinished statement for the next one. It reads the remaining answer, or
 * makes the server stop. If this does not succeed before `until`, it closes the connection. Never fails.
 */
extern void kluster_settle(KlusterConnection *connection, TimestampTz until);

/* The same, but keeps the table that kluster_blame() has set for the next statement. */
extern void kluster_settle_reply(KlusterConnection *connection, TimestampTz until);

/* Discards the remaining rows if they are few. Returns false if the connection is still busy; its result can then go on. */
extern bool kluster_finish_short_reply(KlusterConnection *connection);

/*
 * For a process that ends. A shard that waits for a row lock does not notice that the connection is closed, and would keep the other
 * locks of the transaction until that wait is over.
 */
extern void kluster_stop_all_statements(void);

#endif
