/*
 * state.h: what this backend knows about each of its connections. Users of connections include connection.h instead.
 */
#ifndef KLUSTER_STATE_H
#define KLUSTER_STATE_H

#include "datatype/timestamp.h"
#include "lib/stringinfo.h"
#include "storage/latch.h"

#include "base/compat.h"
#include "remote/connection.h"
#include "remote/connections/rest.h"

typedef enum KlusterPurpose
{
	KLUSTER_DATA,	  /* a shard, under the transaction of this backend */
	KLUSTER_SNAPSHOT, /* a shard, for the snapshot of a statement beside that transaction (snapshot.h) */
	KLUSTER_DDL,	  /* a shard, each statement on its own */
	KLUSTER_REPLICA,  /* a shard, for reads that a replica may serve (replicas/route.h) */
	KLUSTER_METADATA, /* the metadata server */
	KLUSTER_ANY		  /* some server that is not in the topology (yet) */
} KlusterPurpose;

/* In ms; how often a wait checks whether the server was replaced. */
#define KLUSTER_LOOK_MILLISECONDS 500

/* Maximum length of a transaction's name: "<comp id>-<timestamp>-<local id>". */
#define KLUSTER_XID_ROOM 40

/* The bits of KlusterConnection.truths. */
#define KLUSTER_MOST_TRUTHS 64

/* State of a branch at the end of its transaction. */
typedef enum KlusterPrepared
{
	KLUSTER_NOT_PREPARED,
	KLUSTER_ENDING,	   /* a one-phase commit was sent */
	KLUSTER_PREPARING, /* XA PREPARE was sent */
	KLUSTER_PREPARED,
	KLUSTER_MAY_COMMIT /* a decision to commit is recorded, or may be: the branch must not be rolled back */
} KlusterPrepared;

/* The statements that the server keeps prepared (kept.h), and one that it executes (prepared.h). */
typedef struct KlusterKeptSet KlusterKeptSet;
typedef struct KlusterExecution KlusterExecution;

/* What a branch has done (footprint.h). */
typedef struct KlusterFootprint KlusterFootprint;

/* What is known about the rows that the session on the server has read (session_rows.h). */
typedef struct KlusterReadingState
{
	uint64 session;			 /* the `number` of the connection for which the rest holds */
	uint64 counted;			 /* its counters when they were last fetched */
	uint64 unmeasured;		 /* the statements since then ... */
	uint64 expected;		 /* ... and their estimated rows */
	uint64 received;		 /* the rows that it has sent for the current statement of the client */
	bool is_unknown;		 /* one of them may have read any number */
	bool is_used;			 /* by the current statement of the client ... */
	KlusterConnection *next; /* ... like this one */
} KlusterReadingState;

struct KlusterConnection
{
	/* Key of the cache; must be the first member. */
	struct
	{
		KlusterPurpose purpose;
		uint32 shard; /* for the metadata server: 0, or the number of a further connection */
	} key;

	/* The target for messages: "shard shard_1 (id 1) at 10.0.0.1:57000". */
	char *label;
	char *host;
	uint16 port;
	char *user;
	char *password;

	MYSQL *mysql;			/* NULL: not connected */
	WaitEventSet *wait_set; /* the latch and the socket; NULL: none yet */
	pgsocket wait_socket;	/* the socket in wait_set */
	int wait_events;		/* what wait_set waits for at the socket */
	uint64 number;			/* of the connections that this backend has made; 0: none yet */
	uint64 version;			/* of the topology when it was last compared */
	uint64 fence;			/* of this compute node on the shard, when it was opened (fence.h) */
	int lock_seconds;		/* the lock_timeout that the session on the server has; 0: none */
	int patience; /* in ms; if not 0, a longer wait or any failure ends the attempt to use the server */
	TimestampTz waits_since; /* for a lock in place of the transaction (key_wait.h); 0: it does not */
	bool given_up;			 /* dropped because the server was replaced, and did not answer */

	/* For the metadata server. */
	KlusterRest rest;
	bool has_user_locks; /* until the end of the transaction */

	/* The foreign keys of MySQL are off for KLUSTER_DATA, except for the texts of users and the tables that they have mapped. */
	bool wants_shard_keys; /* until the connection is requested for another write */
	bool has_shard_keys;

	/*
	 * The operation in progress. The client library suspends it between waits. `waits`: the MYSQL_WAIT_* that
	 * it needs; 0 if nothing is suspended.
	 */
	int waits;
	bool sending;		   /* suspended before the statement was sent completely */
	bool in_next;		   /* suspended between two answers of one reply */
	int query_failed;	   /* what sending the statement said, when it ended at once */
	bool in_reply;		   /* a statement was sent whose results were not all read */
	bool answers_soon;	   /* it is one short query, so a wait for its end is cheaper than stopping it */
	int reply_level;	   /* nesting level of the subtransaction that waits for them */
	MYSQL_RES *rows;	   /* rows that are still on their way */
	KlusterResult *stream; /* the result that reads them; NULL: none */
	char *later;		   /* the statement whose answer nobody has waited for yet; NULL: none */
	KlusterBlame blame;	   /* of the statement; without `raise`: it changes no table */

	/* Of the last statement in the reply that had no rows ... */
	uint64 affected;
	uint64 insert_id;
	uint64 truths; /* ... and the columns with a 1 in the last row that kluster_receive() has skipped */

	uint64 settled_session; /* the `number` with which kluster_await_recovered() has run */

	/* For reads from replicas. Times are those of kluster_clock(). */
	uint32 replica;		   /* the node that it leads to; 0: the primary */
	uint32 failed_replica; /* the last one that has failed ... */
	int64 failed_at;	   /* ... and when */
	int64 written_at;	   /* the end of its last branch that has written */

	/* For EXPLAIN ANALYZE (meter.h). */
	struct KlusterMeter *meter;		 /* of the last statement; NULL: none */
	struct KlusterMeter *next_meter; /* of the next one; NULL: it is not for a scan */
	uint64 metered_rows;			 /* what the session had read before it worked for the meter ... */
	uint64 metered_session;			 /* ... and its `number` */

	KlusterReadingState reading;

	int statement_room;			 /* how many prepared statements the server has for each of its connections */
	KlusterKeptSet *kept;		 /* NULL: none yet */
	KlusterExecution *execution; /* NULL: none yet */
	KlusterExecution *running; /* the same while the reply is that of a prepared statement; otherwise NULL */

	/*
	 * The error after which the server was asked for the reason; 0: none. The client library knows only the error
	 * of the last statement, which was this question.
	 */
	unsigned int explained;

	/* The remote transaction (branch.c). */
	bool active; /* begun, or about to be with the next statement */
	bool begun;
	bool written;
	bool holds_locks; /* or changes, as far as anybody relies on them */
	bool is_empty; /* its statements have found nothing, so the next one can be repeated like a first one */
	bool has_snapshot;	 /* reads without locks see the rows of its begin (snapshot.h) */
	bool used;			 /* a statement has asked for this snapshot (isolation.h) */
	bool has_changed;	 /* rows, and not only locked them; known only with a snapshot */
	bool has_read_locks; /* that PostgreSQL would not take: on rows that it has only read (isolation.h) */
	bool
		in_new_tables; /* it has written only to tables that this transaction has created, and locked nothing */
	bool gives_way;	   /* dropped to end a deadlock; its statement may be sent again (giving_way.h) */
	bool doomed;	   /* the server lost it: the whole transaction must roll back */
	ErrorData *failure; /* of a statement of an outer level, raised in a subtransaction; NULL: none */
	int failure_level;	/* which has to be rolled back because of it */
	KlusterPrepared prepared;

	int level; /* nesting level of the subtransaction that made it active */
	int depth; /* 1 + savepoints set */
	char xid[KLUSTER_XID_ROOM];
	KlusterFootprint *footprint; /* NULL: none yet */
};

/* Does it read the rows for the statements of the client? */
static inline bool
kluster_serves_client(const KlusterConnection *connection)
{
	return connection->key.purpose == KLUSTER_DATA || connection->key.purpose == KLUSTER_SNAPSHOT ||
		   connection->key.purpose == KLUSTER_REPLICA;
}

/* The only connection of this backend for this purpose and shard. It may be closed. */
extern KlusterConnection *kluster_cached_connection(KlusterPurpose purpose, uint32 shard);

/* Called when this process ends, before its connections are closed. */
extern void (*kluster_before_exit)(void);

/* Calls `visit` with every connection of this backend. */
extern void
kluster_each_connection(void (*visit)(KlusterConnection *connection, void *argument), void *argument);

/*
 * Closes the connection at once; never fails. The server rolls back everything that is not committed or
 * prepared.
 */
extern void kluster_drop(KlusterConnection *connection);

/*
 * The caller has finished with a connection to the metadata server, and gets it anew for its next statement. Meanwhile it may be
 * closed (rest.h), unless it has a result, a transaction or user locks. Never fails.
 */
extern void kluster_rest(KlusterConnection *connection);

/* The same for kluster_metadata_connection(). */
extern void kluster_rest_metadata(void);

/* The same for all of them, after a transaction has released its locks. */
extern void kluster_rest_all(void);

/* Asserts that the members agree with each other. It holds between statements, and also after errors. */
extern void kluster_assert_state(const KlusterConnection *connection);

/* Releases the rows that are on their way, without reading them. */
extern void kluster_free_rows(KlusterConnection *connection);

/* Discards the result of the statement of kluster_execute_later(). */
extern void kluster_forget_later(KlusterConnection *connection);

/* Discards an error that was kept for an outer level. */
extern void kluster_forget_failure(KlusterConnection *connection);

#endif
