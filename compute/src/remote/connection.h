/*
 * connection.h: connections to the shards.
 *
 * A backend keeps one connection per shard. Requesting it for a statement starts the remote transaction if
 * one is needed. The end of the PostgreSQL transaction ends it (two_phase.c). Every wait can be
 * interrupted, so cancel and statement_timeout work at once. Every failure of a shard raises an error with a
 * suitable SQLSTATE (failure.c). After an error the (sub)transaction must be rolled back, as always in
 * PostgreSQL.
 */
#ifndef KLUSTER_CONNECTION_H
#define KLUSTER_CONNECTION_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "remote/mysql_client.h"

/* sql_mode of all sessions ... */
#define KLUSTER_STRICT_MODE \
	"STRICT_ALL_TABLES,NO_ZERO_IN_DATE,NO_ZERO_DATE,ERROR_FOR_DIVISION_BY_ZERO," KLUSTER_LENIENT_MODE

/* ... and for statements that convert values that do not fit, instead of failing. */
#define KLUSTER_LENIENT_MODE \
	"NO_ENGINE_SUBSTITUTION,NO_BACKSLASH_ESCAPES,PIPES_AS_CONCAT,NO_AUTO_VALUE_ON_ZERO"

typedef struct KlusterConnection KlusterConnection;
typedef struct KlusterResult KlusterResult;

typedef enum KlusterAccess
{
	KLUSTER_READ, /* SELECT without locks */
	KLUSTER_WRITE /* everything that changes or locks rows */
} KlusterAccess;

/*
 * Returns this backend's connection to the primary of a shard, ready for a statement of the current
 * transaction. Request it before each statement (BeginForeignScan, BeginForeignModify, ...) and do not keep
 * it longer. KLUSTER_WRITE marks the shard as written. In READ COMMITTED, reads run without a remote
 * transaction until this transaction writes to the shard.
 */
extern KlusterConnection *kluster_connection(uint32 shard, KlusterAccess access);

/* The same for a read that may use the snapshots of the running statement (snapshot.h). All other requests end them. */
extern KlusterConnection *kluster_connection_in_snapshot(uint32 shard);

/* The same for a statement that writes only to a table that this transaction has created. */
extern KlusterConnection *kluster_connection_for_new_table(uint32 shard, KlusterAccess access);

/*
 * A connection to the metadata server outside of all transactions (autocommit). It is cached; do not close
 * it.
 */
extern KlusterConnection *kluster_metadata_connection(void);

/*
 * A connection to the primary of a shard outside of all transactions (autocommit): for DDL, which MySQL commits
 * implicitly, and for reads that must miss the changes of this transaction. It is cached too. Locks of this backend's own transaction on the shard can block it.
 */
extern KlusterConnection *kluster_ddl_connection(uint32 shard);

/*
 * A new connection to any server with the account for the shards, outside of all transactions. The next call
 * closes it.
 */
extern KlusterConnection *kluster_any_connection(const char *host, uint16 port);

/*
 * A number that changes when the connection is opened again, because it has a different session on the server
 * then.
 */
extern uint64 kluster_connection_number(KlusterConnection *connection);

/* For functions of the client library: escaping, warnings. */
extern MYSQL *kluster_mysql(KlusterConnection *connection);

/*
 * Executes a statement without rows. `affected` (may be NULL) gets the number of rows that matched (UPDATE)
 * or were inserted or deleted.
 */
extern void kluster_execute(KlusterConnection *connection, const char *sql, uint64 *affected);

/*
 * Sends a change of given rows and returns while the shard executes it. An error is raised by the next use
 * of the connection, at the latest by kluster_await(). The first statement of a remote transaction is
 * executed synchronously, because it may have to be repeated.
 */
extern void kluster_execute_later(KlusterConnection *connection, const char *sql);

/* Waits for the statement of kluster_execute_later(), if there is one. */
extern void kluster_await(KlusterConnection *connection);

/*
 * The table of a statement, for error messages. `raise` gets an error of MySQL and raises the corresponding
 * PostgreSQL error. It returns if there is none.
 */
typedef struct KlusterBlame
{
	void (*raise)(Oid relation, TupleTableSlot *row, unsigned int code, const char *message);
	Oid relation;
	TupleTableSlot *row; /* the only row that the statement stores; NULL: there are several, or none */
} KlusterBlame;

/*
 * Sets the table for errors of the next statement; NULL: no table. kluster_await() and the end of the
 * (sub)transaction reset it.
 */
extern void kluster_blame(KlusterConnection *connection, const KlusterBlame *blame);

/*
 * Executes a statement and streams its rows, so the memory is limited. The result is in the current memory
 * context, which must exist until kluster_close(). After an error there is nothing to close. If another
 * statement uses the same connection, the remaining rows are first stored locally (in a tuplestore), so any
 * number of results can be open.
 */
extern KlusterResult *kluster_query(KlusterConnection *connection, const char *sql);

/* For a text with several queries that have the same columns: the rows of all follow each other. Call it before the first fetch. */
extern void kluster_read_as_series(KlusterResult *result);

extern int kluster_columns(KlusterResult *result);

/*
 * Reads the next row; false at the end. A NULL is a NULL pointer. Other values end with a zero byte after
 * `lengths[i]` bytes. The arrays are valid until the next call with this result. Another statement on its connection
 * moves the bytes, so take a pointer from `values` again afterwards.
 */
extern bool kluster_fetch(KlusterResult *result, char ***values, unsigned long **lengths);

/* Does the query return a row? */
extern bool kluster_has_row(KlusterConnection *connection, const char *sql);

/* Closes a result. This is fast even if many rows remain, because the server is told to stop. */
extern void kluster_close(KlusterResult *result);

/*
 * Asynchronous reading, for Append over several shards: start the query, and wait for the socket whenever
 * kluster_try_fetch() returns KLUSTER_LATER.
 */
typedef enum KlusterFetch
{
	KLUSTER_ROW,
	KLUSTER_END,
	KLUSTER_LATER
} KlusterFetch;

/*
 * `level`: nesting level of the subtransaction that uses the rows. It may be an outer one, e.g. if a cursor
 * is read after a savepoint. The rows then remain available after a rollback of the inner ones.
 */
extern KlusterResult *kluster_query_start(KlusterConnection *connection, const char *sql, int level);
extern KlusterFetch kluster_try_fetch(KlusterResult *result, char ***values, unsigned long **lengths);

/*
 * Call it before each wait for the socket. Closes the connection if its server was replaced, because the old
 * server may never answer. The next fetch then repeats the statement on the new server, or raises an error.
 * Also raises the error about a deadlock over several shards.
 */
extern void kluster_check_source(KlusterResult *result);

/* The socket to wait for; PGINVALID_SOCKET if the remaining rows are stored locally. */
extern pgsocket kluster_result_socket(KlusterResult *result);

/* Does the next fetch need data from the socket? If not, the client library may have read the whole answer already. */
extern bool kluster_result_waits(KlusterResult *result);

#endif
