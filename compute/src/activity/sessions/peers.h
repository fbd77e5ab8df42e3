/*
 * peers.h: the compute nodes of the cluster, the numbers of their sessions, and questions to them.
 *
 * A question is a row on the metadata server for each addressee. Its messenger sees the row and calls its responder (responder.c), which
 * writes the answer into it. So a question needs no free connection of PostgreSQL there.
 */
#ifndef KLUSTER_PEERS_H
#define KLUSTER_PEERS_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "activity/sessions/inquiry.h"

/* Linux has only smaller pids. The number of a session has the number of its compute node in the bits above them. */
#define KLUSTER_PID_LIMIT (1 << 22)

typedef struct KlusterPeer
{
	uint32 id;
	int number; /* from 1 to 511 */
	char *name;
	bool is_own;
	const char *failure; /* why it gives no answer; NULL: none is known */
	StringInfo answer;	 /* NULL: none */
} KlusterPeer;

typedef struct KlusterPeers
{
	List *all; /* ordered by id, with this compute node */
	KlusterInquiry *metadata;
	TimestampTz until; /* for all that is asked */
} KlusterPeers;

/* The column `subject` of a question. */
#define KLUSTER_ASK_WAITS "waits"
#define KLUSTER_ASK_ACTIVITY "activity"

typedef struct KlusterQuestion
{
	const char *subject;

	/* For signals (signals.h). */
	int pid;
	TimestampTz started; /* 0: any */
	const char *role;
} KlusterQuestion;

/* `for_questions`: asks the metadata server which of them can answer. Otherwise they are those of the topology. */
extern KlusterPeers *kluster_peers(bool for_questions);

/* NULL if the cluster has no such compute node. */
extern KlusterPeer *kluster_peer_with_id(const KlusterPeers *peers, uint32 id);
extern KlusterPeer *kluster_peer_of_session(const KlusterPeers *peers, int session);

extern int kluster_session_number(const KlusterPeer *peer, int pid);

/* Asks those of `addressees` that are not this node and have no failure. Each of these gets an answer or a failure. */
extern void kluster_ask_peers(KlusterPeers *peers, List *addressees, const KlusterQuestion *question);

/* For the responder: answers the questions to this node. Each is answered at most once, and only while its asker waits. */
extern void kluster_answer_peers(StringInfo (*answer)(const KlusterQuestion *question));

#endif
