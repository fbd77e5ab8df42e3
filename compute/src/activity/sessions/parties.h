/*
 * parties.h: those who wait or are waited for, each once, however it was found.
 */
#ifndef KLUSTER_PARTIES_H
#define KLUSTER_PARTIES_H

#include "postgres.h"

#include "utils/hsearch.h"

#include "activity/sessions/peers.h"
#include "activity/sessions/report.h"
#include "activity/sessions/shard_locks.h"

/* The column `kind` of kluster.lock_waits. */
#define KLUSTER_SESSION "session"
#define KLUSTER_WORKER "worker"
#define KLUSTER_PREPARED_TRANSACTION "prepared transaction"
#define KLUSTER_MYSQL_CLIENT "MySQL client"
#define KLUSTER_JOB "job"
#define KLUSTER_LOST_SESSION "lost session"
#define KLUSTER_UNKNOWN "unknown"

typedef struct KlusterWait
{
	const char *what; /* NULL: it does not wait */
	const char *place;
	const char *object; /* may be NULL */
	TimestampTz since;	/* 0: unknown */
} KlusterWait;

typedef struct KlusterParty
{
	int index; /* in the list of all */
	const char *kind;
	const char *detail;		 /* NULL for a session that its compute node has reported */
	const KlusterPeer *peer; /* NULL: it is on no compute node */
	int pid;				 /* 0: it is no process that is known to exist */
	KlusterProcess *process; /* never NULL, but empty if there is no report about it */

	KlusterWait wait;
	List *blockers; /* of KlusterParty */
} KlusterParty;

typedef struct KlusterParties
{
	KlusterPeers *peers;
	List *all;
	List *reported; /* the peers whose processes are known */
	HTAB *by_key;
} KlusterParties;

extern KlusterParties *kluster_new_parties(KlusterPeers *peers);

/* Adds the processes of a compute node. Call it for all reports before the functions below. */
extern void kluster_add_report(KlusterParties *parties, KlusterPeer *peer, const KlusterReport *report);

/* The party that a process stands for. Pid 0 means a prepared transaction of PostgreSQL. */
extern KlusterParty *kluster_process_party(KlusterParties *parties, uint32 node, int pid);

extern KlusterParty *kluster_client_party(KlusterParties *parties, const KlusterShardLocks *shard,
										  const KlusterShardClient *client);

/* A prepared transaction of a shard, or the session that is committing it. */
extern KlusterParty *kluster_prepared_party(KlusterParties *parties, const char *shard, const char *name);

/* Parties that are no process are the same if they have the same detail. */
extern KlusterParty *kluster_other_party(KlusterParties *parties, const char *kind, const char *detail);

/* `holder` may be NULL. Of several waits of one party, the first with a holder is shown. */
extern void kluster_add_party_wait(KlusterParty *waiter, KlusterParty *holder, KlusterWait wait);

/* After the last wait: orders the blockers of each party, and removes repetitions. */
extern void kluster_finish_parties(KlusterParties *parties);

/* The number of a session or worker in the whole cluster; 0 for other parties. */
extern int kluster_party_number(const KlusterParty *party);

#endif
