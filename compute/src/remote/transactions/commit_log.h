/*
 * commit_log.h: commit decisions of transactions that wrote to several shards, in table commit_log_<cluster>
 * on the metadata server.
 */
#ifndef KLUSTER_COMMIT_LOG_H
#define KLUSTER_COMMIT_LOG_H

#include "datatype/timestamp.h"
#include "lib/stringinfo.h"

#include "remote/connection.h"
#include "remote/statements/global_transaction.h"

/*
 * An open MySQL transaction on the metadata server with the schema changes of this PostgreSQL transaction
 * (ddl_work.h). It must be committed together with the decision, which is a part of it.
 */
typedef struct KlusterLogTransaction
{
	/*
	 * Commits it. Returns false if the outcome is unknown or the transaction was lost before. `until`: 0: no
	 * limit.
	 */
	bool (*commit)(TimestampTz until);
	/*
	 * Commits it when nothing else depends on it. If the metadata server is replaced, it uses the new one.
	 * Raises an error after a timeout.
	 */
	void (*commit_alone)(void);
} KlusterLogTransaction;

typedef enum KlusterDecision
{
	KLUSTER_DECIDED_COMMIT,
	KLUSTER_DECIDED_ABORT,
	KLUSTER_UNDECIDED /* it could not be found out */
} KlusterDecision;

/* Appends the quoted name of the table. */
extern void kluster_append_commit_log(StringInfo out);

/* Checks that the metadata server answers before the shards prepare; raises an error if it does not. */
extern void kluster_open_commit_log(bool has_ddl);

/* Inserts all rows (KlusterLogRow) or none. Returns false unless they are certainly committed. */
extern bool kluster_write_commits(KlusterConnection *connection, const List *rows, TimestampTz until);

/*
 * Tries to record a commit and returns the decision, which may be an abort by the manager. `shards`: JSON
 * array of their ids. `ddl`: NULL if there is none. Raises an error only if nothing was sent yet. Ends within
 * kluster.failover_timeout.
 */
extern KlusterDecision kluster_decide_commit(const KlusterGlobalTransaction *transaction, const char *shards,
											 const KlusterLogTransaction *ddl);

#endif
