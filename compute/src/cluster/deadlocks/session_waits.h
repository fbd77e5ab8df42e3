/*
 * session_waits.h: which sessions of the cluster wait for table locks, advisory locks and other locks of PostgreSQL.
 *
 * While there are such waits, the detector of each compute node writes to the metadata server those that it sees, and the names
 * that the transactions of its sessions have on the shards. A session is called "<compute node>.<pid>", unless it has such a name.
 */
#ifndef KLUSTER_SESSION_WAITS_H
#define KLUSTER_SESSION_WAITS_H

#include "postgres.h"

#include "datatype/timestamp.h"
#include "nodes/pg_list.h"

#include "remote/transactions/wait_graph.h"

typedef struct KlusterSessionWaits
{
	List *local;		   /* the processes that wait here */
	bool has_waits;		   /* on any compute node */
	bool has_transactions; /* a cycle may lead through the shards */
	bool is_complete;	   /* no wait was left out because it was not seen recently enough */
	uint32 digest;		   /* of who waits for whom */
} KlusterSessionWaits;

/* The questions of compute nodes about sessions (activity/sessions/peers.h), and those whose askers still wait. */
#define KLUSTER_QUESTIONS "kluster_questions"
#define KLUSTER_IS_OPEN_QUESTION "NOT is_taken AND asked_at > NOW(3) - INTERVAL 2 SECOND"

/* Older rows are those of detectors that have ended. */
#define KLUSTER_IS_RECENT_WAIT "seen > NOW(3) - INTERVAL 3 SECOND"

/* Queries for exchange.h. */
#define KLUSTER_RECENT_WAITS \
	"SELECT 1 FROM kluster_waits WHERE cluster_id = @cluster AND waits <> '' AND " KLUSTER_IS_RECENT_WAIT
#define KLUSTER_OPEN_QUESTIONS         \
	"SELECT 1 FROM " KLUSTER_QUESTIONS \
	" WHERE cluster_id = @cluster AND comp_id = @node AND " KLUSTER_IS_OPEN_QUESTION

typedef struct KlusterWaitNews
{
	bool may_be_deadlocked; /* the detector of this compute node should run */
	bool is_asked;			/* its responder should */
} KlusterWaitNews;

/* For the messenger. A round trip only while somebody waits or asks. */
extern KlusterWaitNews kluster_wait_news(void);

/* Adds the waits that were seen after `since` to the graph. For a background worker outside of transactions. */
extern KlusterSessionWaits kluster_read_session_waits(KlusterWaitGraph *graph, TimestampTz since);

/* Those of the victims (String nodes) that still wait for a lock of this PostgreSQL get its error about a deadlock. */
extern void kluster_end_local_waits(const KlusterSessionWaits *waits, List *victims);

#endif
