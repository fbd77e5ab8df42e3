/*
 * two_phase.h: ends the remote transactions.
 */
#ifndef KLUSTER_TWO_PHASE_H
#define KLUSTER_TWO_PHASE_H

#include "remote/connection.h"
#include "remote/transactions/commit_log.h"

/*
 * Commits the transaction on the shards, together with its DDL (NULL: none). An error means that it is not
 * committed, unless it says that the result is unknown.
 */
extern void kluster_commit_shards(const KlusterLogTransaction *ddl);

/* Rolls back. Never fails. */
extern void kluster_roll_back_shards(void);

/* Like kluster_try_execute(). A cancel cannot stop a commit: it only limits the wait for the answer, and applies to what follows. */
extern bool kluster_try_commit(KlusterConnection *connection, const char *sql, TimestampTz until);

#endif
