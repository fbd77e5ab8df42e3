/*
 * remote.h: declarations that connection.c, statement.c and transaction.c share. Users of connections include
 * connection.h instead.
 */
#ifndef KLUSTER_REMOTE_H
#define KLUSTER_REMOTE_H

#include "base/compat.h"
#include "remote/connection.h"

#include "datatype/timestamp.h"
#include "lib/stringinfo.h"
#include "storage/latch.h"

typedef enum KlusterPurpose
{
	KLUSTER_DATA,	  /* a shard, under the transaction of this backend */
	KLUSTER_DDL,	  /* a shard, each statement on its own */
	KLUSTER_METADATA, /* the metadata server */
	KLUSTER_ANY		  /* some server that is not in the topology (yet) */
} KlusterPurpose;

/* In ms; how often a wait checks whether the server was replaced. */
#define KLUSTER_LOOK_MILLISECONDS 500

/*
 * MySQL's error while the shard's group changes its primary and refuses all statements. The client library
 * has no name for it.
 */
#define KLUSTER_GROUP_MOVES 4094

/* Maximum length of a transaction's name: "<comp id>-<timestamp>-<local id>". */
#define KLUSTER_XID_ROOM 40

/* State of a branch at the end of its transaction. */
typedef enum KlusterPrepared
{
	KLUSTER_NOT_PREPARED,
	KLUSTER_ENDING,	   /* a one-phase commit was sent */
	KLUSTER_PREPARING, /* XA PREPARE was sent */
	KLUSTER_PREPARED
} KlusterPrepared;

/* A statement that the server may have prepared (prepared.c). */
typedef struct KlusterKept KlusterKept;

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
	int lock_seconds;		/* the lock_timeout that the session on the server has; 0: none */
	bool given_up;			/* dropped because the server was replaced, and did not answer */

	/*
	 * The operation in progress. The client library suspends it between waits. `waits`: the MYSQL_WAIT_* that
	 * it needs; 0 if nothing is suspended.
	 */
	int waits;
	bool sending;		   /* suspended before the statement was sent completely */
	bool in_next;		   /* suspended between two answers of one reply */
	int query_failed;	   /* what sending the statement said, when it ended at once */
	bool in_reply;		   /* a statement was sent whose results were not all read */
	int reply_level;	   /* nesting level of the subtransaction that waits for them */
	MYSQL_RES *rows;	   /* rows that are still on their way */
	KlusterResult *stream; /* the result that reads them; NULL: none */
	char *later;		   /* the statement whose answer nobody has waited for yet; NULL: none */
	KlusterBlame blame;	   /* of the statement; without `raise`: it changes no table */

	KlusterKept *kept;	  /* the statements that prepared.c knows; NULL: none yet */
	KlusterKept *running; /* the prepared statement whose operation is in progress; NULL: none */
	int (*proceed)(int *outcome, MYSQL_STMT *statement, int happened); /* continues its operation */

	/*
	 * The error after which the server was asked for the reason; 0: none. The client library knows only the error
	 * of the last statement, which was this question.
	 */
	unsigned int explained;

	/* The remote transaction (transaction.c). */
	bool active; /* begun, or about to be with the next statement */
	bool begun;
	bool written;
	bool has_snapshot; /* it only reads, from a snapshot of snapshot.c */
	bool
		in_new_tables; /* it has written only to tables that this transaction has created, and locked nothing */
	bool doomed;	   /* the server lost it: the whole transaction must roll back */
	ErrorData *failure; /* of a statement of an outer level, raised in a subtransaction; NULL: none */
	int failure_level;	/* which has to be rolled back because of it */
	KlusterPrepared prepared;
	StringInfoData
		inserts;	   /* what was inserted, and the savepoints between (journal.c); data is NULL: nothing */
	bool only_inserts; /* nothing else was done */
	bool repeatable;   /* nothing else was done before the statement at hand */
	int level;		   /* nesting level of the subtransaction that made it active */
	int depth;		   /* 1 + savepoints set */
	char xid[KLUSTER_XID_ROOM];
};

/* Returns an open connection for this purpose to the server in the current topology. */
extern KlusterConnection *kluster_reach(KlusterPurpose purpose, uint32 shard);

/*
 * Makes sure that the connection works and leads to the server in the current topology. During a failover it
 * waits for kluster.failover_timeout, then raises an error.
 */
extern void kluster_make_ready(KlusterConnection *connection);

/*
 * Connects to the server of the connection, without the settings of a session. Returns false if it does not succeed before
 * `until`.
 */
extern bool kluster_connect(KlusterConnection *connection, TimestampTz until);

/* Closes the connection and opens it again to the server in the current topology; one attempt. */
extern void kluster_reopen(KlusterConnection *connection);

/*
 * Has the topology changed to another server? The old one may hang for ever, because it was replaced for not
 * answering.
 */
extern bool kluster_has_moved(KlusterConnection *connection);

/* Closes the connection to a replaced server and raises an error. */
extern void kluster_give_up(KlusterConnection *connection);

/* Discards the result of the statement of kluster_execute_later(). */
extern void kluster_forget_later(KlusterConnection *connection);

/*
 * Closes the connection at once; never fails. The server rolls back everything that is not committed or
 * prepared.
 */
extern void kluster_drop(KlusterConnection *connection);

/* Calls `visit` with every connection of this backend. */
extern void
kluster_each_connection(void (*visit)(KlusterConnection *connection, void *argument), void *argument);

/*
 * Waits until the suspended operation can continue. Returns the MYSQL_WAIT_* that occurred. Returns
 * MYSQL_WAIT_TIMEOUT at the time `until` (0: no limit), or when a failover makes waiting useless. Can be
 * interrupted.
 */
extern int kluster_wait(KlusterConnection *connection, int wishes, TimestampTz until);

/*
 * Sends a statement and waits until it is sent completely. The text must exist until the answer has arrived.
 * Errors are reported when the answer is received.
 */
extern void kluster_send(KlusterConnection *connection, const char *text, TimestampTz until);

/*
 * Receives the whole answer. Returns false after an error, or if it did not arrive in time; in the second
 * case the connection is closed.
 */
extern bool kluster_receive(KlusterConnection *connection, TimestampTz until);

/*
 * Like kluster_execute, but returns false instead of raising an error, and ends at `until` at the latest (0:
 * no limit). Used at the end of transactions.
 */
extern bool kluster_try_execute(KlusterConnection *connection, const char *sql, TimestampTz until);

/*
 * Prepares a connection with an unfinished statement for the next one. It reads the remaining answer, or
 * makes the server stop. If this does not succeed before `until`, it closes the connection. Never fails.
 */
extern void kluster_settle(KlusterConnection *connection, TimestampTz until);

/*
 * Does the running statement belong to subtransactions outside of this level, in their current state? Then
 * the end of a subtransaction of this level does not affect it.
 */
extern bool kluster_outlives(KlusterConnection *connection, int level);

/* prepared.c: ends a prepared statement whose wait was interrupted. Closes the connection if it takes too long. */
extern void kluster_abandon_lookup(KlusterConnection *connection, TimestampTz until);

/* prepared.c: releases the prepared statements of a connection that was closed. */
extern void kluster_forget_prepared(KlusterConnection *connection);

/* Stores the rows that a cursor or scan still expects locally, because the remote transaction ends. */
extern void kluster_keep_rows(KlusterConnection *connection);

/* Did the statement fail because of a foreign key? */
extern bool kluster_violates_foreign_key(KlusterConnection *connection);

/*
 * Like kluster_execute(), but returns false if a foreign key refuses the statement. The transaction is then as
 * it was before. Call kluster_fail() to raise the error.
 */
extern bool kluster_execute_unless_linked(KlusterConnection *connection, const char *sql, uint64 *affected);

/* Discards an error that was kept for an outer level. */
extern void kluster_forget_failure(KlusterConnection *connection);

/*
 * Handles a failed statement or a lost connection: updates the state of the transaction and raises the error.
 */
pg_noreturn extern void kluster_fail(KlusterConnection *connection, const char *sql);

/* The same for a connection that was closed before. */
pg_noreturn extern void kluster_lost(KlusterConnection *connection);

/* The error code of the failed statement; CR_SERVER_LOST if there is no connection. */
extern unsigned int kluster_error_code(KlusterConnection *connection);

/* Why the connection was lost, for messages. */
extern const char *kluster_loss(KlusterConnection *connection);

/* Does this error code mean that the connection was lost? */
extern bool kluster_is_connection_failure(unsigned int code);

/* Raises the error of the client library. */
pg_noreturn extern void kluster_raise(KlusterConnection *connection, const char *sql);

#endif
