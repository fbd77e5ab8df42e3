/*
 * failure.c: converts errors of a shard to PostgreSQL errors.
 */
#include "postgres.h"

#include <errmsg.h>
#include <mysqld_error.h>

#include "mb/pg_wchar.h"

#include "base/quote.h"
#include "remote/connections/computed_error.h"
#include "remote/connections/deadlock.h"
#include "remote/connections/failure.h"
#include "remote/connections/wire.h"

/* The server is shutting down or has closed the session. */
#define SERVER_SAYS_GOODBYE 4031

/* offline_mode: the server is about to shut down, or has left its group. */
#define SERVER_IS_OFFLINE 3032

/* An administrator killed the session. */
#define SESSION_WAS_KILLED 3169

/*
 * The changes of a foreign key would create duplicate keys (with and without the key's name), or affect too
 * many levels.
 */
#define CASCADE_MAKES_DUPLICATE 1761
#define CASCADE_MAKES_SOME_DUPLICATE 1762
#define CASCADE_IS_TOO_DEEP 3008

/* A group has refused a commit: the server is not its primary, or the transaction is too large. */
#define GROUP_REFUSES_COMMIT 3100

/* Others have written more during an online ALTER TABLE than innodb_online_alter_log_max_size. */
#define ONLINE_LOG_IS_FULL 1799

/* The old values of a changed row and of its index entries need more than a page. */
#define UNDO_RECORD_IS_TOO_BIG 1713

/* A value cannot be cast for a multi-valued index. */
#define INDEXED_JSON_IS_INVALID 3903

/* Maximum length of a statement in an error message. A batch of rows would hide the error. */
#define SHOWN_BYTES 1000

/* The SQLSTATE for a MySQL error. */
static int
sqlstate_of(unsigned int code)
{
	switch (code)
	{
		case CR_SERVER_GONE_ERROR:
		case CR_SERVER_LOST:
		case CR_SSL_CONNECTION_ERROR:
		case SERVER_SAYS_GOODBYE:
		case SESSION_WAS_KILLED:
		case ER_SERVER_SHUTDOWN:
			return ERRCODE_CONNECTION_FAILURE;
		case CR_CONNECTION_ERROR:
		case CR_CONN_HOST_ERROR:
		case CR_UNKNOWN_HOST:
		case ER_USER_LIMIT_REACHED:
		case ER_CON_COUNT_ERROR:
		case SERVER_IS_OFFLINE:
		case KLUSTER_GROUP_MOVES:
			return ERRCODE_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION;
		case ER_ACCESS_DENIED_ERROR:
			return ERRCODE_FDW_UNABLE_TO_ESTABLISH_CONNECTION;
		case ER_DUP_ENTRY:
		case CASCADE_MAKES_DUPLICATE:
		case CASCADE_MAKES_SOME_DUPLICATE:
			return ERRCODE_UNIQUE_VIOLATION;
		case ER_LOCK_DEADLOCK:
			return ERRCODE_T_R_DEADLOCK_DETECTED;
		case ER_TABLE_DEF_CHANGED:
			/* The table or its index is newer than the snapshot. */
			return ERRCODE_T_R_SERIALIZATION_FAILURE;
		case ER_LOCK_WAIT_TIMEOUT:
		case KLUSTER_ER_LOCK_NOWAIT:
			return ERRCODE_LOCK_NOT_AVAILABLE;
		case ER_QUERY_INTERRUPTED:
			return ERRCODE_QUERY_CANCELED;
		case ER_BAD_NULL_ERROR:
			return ERRCODE_NOT_NULL_VIOLATION;
		case ER_DATA_TOO_LONG:
		case WARN_DATA_TRUNCATED:
			return ERRCODE_STRING_DATA_RIGHT_TRUNCATION;
		case ER_WARN_DATA_OUT_OF_RANGE:
		case ER_DATA_OUT_OF_RANGE:
			return ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE;
		case ER_DIVISION_BY_ZERO:
			return ERRCODE_DIVISION_BY_ZERO;
		case ER_SUBQUERY_NO_1_ROW:
			return ERRCODE_CARDINALITY_VIOLATION;
		case ER_NO_SUCH_TABLE:
			return ERRCODE_UNDEFINED_TABLE;
		case ER_DUP_FIELDNAME:
			return ERRCODE_DUPLICATE_COLUMN;
		case ER_DUP_KEYNAME:
			return ERRCODE_DUPLICATE_OBJECT;
		case ER_TOO_BIG_ROWSIZE:
		case ER_TOO_MANY_FIELDS:
		case ER_TOO_MANY_KEYS:
		case ER_TOO_MANY_KEY_PARTS:
		case ER_TOO_LONG_KEY:
		case ER_NET_PACKET_TOO_LARGE:
		case UNDO_RECORD_IS_TOO_BIG:
		case CASCADE_IS_TOO_DEEP:
			return ERRCODE_PROGRAM_LIMIT_EXCEEDED;
		case ONLINE_LOG_IS_FULL:
			return ERRCODE_CONFIGURATION_LIMIT_EXCEEDED;
		case ER_NO_REFERENCED_ROW:
		case ER_NO_REFERENCED_ROW_2:
		case ER_ROW_IS_REFERENCED:
		case ER_ROW_IS_REFERENCED_2:
			return ERRCODE_FOREIGN_KEY_VIOLATION;
		case ER_SIGNAL_EXCEPTION:
			/* The table is closed for writes, because its rows were copied to another one. */
			return ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE;
		case ER_OPTION_PREVENTS_STATEMENT:
			return ERRCODE_READ_ONLY_SQL_TRANSACTION;
		case ER_RECORD_FILE_FULL:
		case ER_DISK_FULL:
			return ERRCODE_DISK_FULL;
		default:
			return ERRCODE_FDW_ERROR;
	}
}

bool
kluster_is_connection_failure(unsigned int code)
{
	int state = sqlstate_of(code);

	return ERRCODE_TO_CATEGORY(state) == ERRCODE_CONNECTION_EXCEPTION && code != ER_ACCESS_DENIED_ERROR;
}

/*
 * When MySQL 9.7 finds a row that still refers to a changed one, it computes the multi-valued indexes of this row from a column that
 * it has not read. It then reports an invalid value for such an index, instead of the foreign key. Stored terms are always valid.
 */
static bool
is_misreported(const char *message)
{
	return strstr(message, "functional index 'kluster$terms_") != NULL;
}

unsigned int
kluster_error_code(KlusterConnection *connection)
{
	unsigned int code;

	if (connection->mysql == NULL)
		return CR_SERVER_LOST;
	code = connection->explained != 0 ? connection->explained : mysql_errno(connection->mysql);
	if (code == INDEXED_JSON_IS_INVALID && is_misreported(mysql_error(connection->mysql)))
		return ER_ROW_IS_REFERENCED_2;
	return code == 0 ? CR_UNKNOWN_ERROR : code;
}

const char *
kluster_loss(KlusterConnection *connection)
{
	return connection->given_up ? "it has not answered, and is no longer the primary"
								: "the connection was lost";
}

/*
 * Is the missing table being moved to another shard? During a move, expand_cluster renames it to
 * `m<job>_<number>_<name>`, cut to 64 characters, and this compute node may not know its new shard yet. Only
 * tables in the databases of the cluster are moved; the message contains the name of the database.
 */
static bool
is_moving(KlusterConnection *connection, const char *message)
{
	StringInfoData sql;
	int level = connection->reply_level;
	bool found;

	if (!kluster_serves_client(connection) || connection->in_reply || strstr(message, "_$$_") == NULL)
		return false;
	initStringInfo(&sql);
	appendStringInfoString(&sql, "SELECT 1 INTO @moving FROM information_schema.TABLES"
								 " WHERE TABLE_SCHEMA = 'kluster_moved' AND INSTR(");
	kluster_append_literal(&sql, message, strlen(message));
	appendStringInfoString(
		&sql, ", CONCAT('.', SUBSTRING(TABLE_NAME, LOCATE('_', TABLE_NAME, LOCATE('_', TABLE_NAME) + 1) + 1),"
			  " IF(CHAR_LENGTH(TABLE_NAME) < 64, '''', ''))) > 0 LIMIT 1");
	kluster_send(connection, sql.data, 0);
	/* The level of the failed statement stays, because the error may belong to an outer subtransaction. */
	connection->reply_level = level;
	found = kluster_receive(connection, 0) && mysql_affected_rows(connection->mysql) == 1;
	connection->explained = ER_NO_SUCH_TABLE;
	return found;
}

/* PostgreSQL's message for a conflict with another transaction; NULL for other errors. */
static const char *
conflict_message(unsigned int code)
{
	switch (code)
	{
		case ER_LOCK_DEADLOCK:
			return "deadlock detected";
		case ER_LOCK_WAIT_TIMEOUT:
			return "canceling statement due to lock timeout";
		case KLUSTER_ER_LOCK_NOWAIT:
			return "could not obtain lock on row";
		default:
			return NULL;
	}
}

/* The message for a definition beyond a limit of MySQL; NULL for other errors. */
static const char *
limit_message(unsigned int code)
{
	switch (code)
	{
		case ER_TOO_MANY_KEYS:
			return "a table can have at most 64 indexes on a shard";
		case ER_TOO_BIG_ROWSIZE:
			return "the columns of the table are too wide for a row on a shard";
		case UNDO_RECORD_IS_TOO_BIG:
			return "the indexed values of a row are too long together for this change on a shard";
		default:
			return NULL;
	}
}

/* What to do about an error; NULL if there is no advice. */
static const char *
hint_of(unsigned int code)
{
	switch (code)
	{
		case ER_CON_COUNT_ERROR:
			return "All connections of this server are in use: end sessions of compute nodes, or raise max_connections there.";
		case ER_USER_LIMIT_REACHED:
			return "This cluster uses all connections that it may have. Try again when fewer sessions are at work.";
		case ER_TOO_MANY_KEYS:
			return "Drop an index. Each needs up to three on the shard, and a foreign key may need one.";
		case ER_TOO_BIG_ROWSIZE:
			return "Use text instead of varchar(n) for columns that are in no key, or divide the table.";
		case UNDO_RECORD_IS_TOO_BIG:
			return "Change fewer indexed columns in one statement, or index an expression, such as left(body, 200).";
		case ER_TABLE_DEF_CHANGED:
			return "The table was altered after this transaction took its snapshot. Run the transaction again.";
		case ONLINE_LOG_IS_FULL:
			return "Raise innodb_online_alter_log_max_size with set_cluster_variable, or repeat the statement when less is written. The disk of the shard needs room for these writes.";
		case GROUP_REFUSES_COMMIT:
			return "Repeat the transaction. If it fails again, it is larger than group_replication_transaction_size_limit: set this variable to 0 with set_variable.";
		default:
			return NULL;
	}
}

void
kluster_raise(KlusterConnection *connection, const char *sql)
{
	unsigned int code = kluster_error_code(connection);
	const char *text =
		pstrdup(connection->mysql == NULL ? kluster_loss(connection) : mysql_error(connection->mysql));
	int shown = sql == NULL ? 0 : pg_mbcliplen(sql, (int) strlen(sql), SHOWN_BYTES);

	if (code == ER_NO_SUCH_TABLE && is_moving(connection, text))
		ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
						errmsg("%s: a table is just moving to another shard", connection->label),
						errdetail_internal("%s", text), errhint("Repeat the transaction.")));
	if (code == ER_SUBQUERY_NO_1_ROW)
		ereport(ERROR, (errcode(sqlstate_of(code)),
						errmsg("more than one row returned by a subquery used as an expression")));
	if (code == ER_DATA_OUT_OF_RANGE)
		kluster_raise_computed_error(text);
	if (code == ER_LOCK_DEADLOCK)
		kluster_blame_read_locks(connection);
	if (conflict_message(code) != NULL)
		ereport(ERROR, (errcode(sqlstate_of(code)), errmsg_internal("%s", conflict_message(code)),
						errdetail_log("%s: %s. Statement: %.*s", connection->label, text, shown,
									  sql == NULL ? "" : sql)));
	if (limit_message(code) != NULL)
		ereport(ERROR, (errcode(sqlstate_of(code)), errmsg_internal("%s", limit_message(code)),
						errdetail_log("%s: %s", connection->label, text), errhint("%s", hint_of(code))));
	ereport(ERROR, (errcode(sqlstate_of(code)), errmsg("%s: %s", connection->label, text),
					errdetail_internal("MySQL error %u.", code),
					hint_of(code) == NULL ? 0 : errhint("%s", hint_of(code)),
					/* The macro errcontext expands to two expressions. */
					sql == NULL ? 0
								: (errcontext("statement for the shard: %.*s%s", shown, sql,
											  sql[shown] == '\0' ? "" : "..."))));
}

/* Did the error end the whole remote transaction, and not only the statement? */
static bool
is_fatal(unsigned int code)
{
	return code == ER_LOCK_DEADLOCK || kluster_is_connection_failure(code);
}

/* Raises PostgreSQL's error for a violated constraint, if the failure is one. */
static void
raise_violation(KlusterConnection *connection)
{
	KlusterBlame blame = connection->blame;

	kluster_blame(connection, NULL);
	if (blame.raise != NULL)
		blame.raise(blame.relation, blame.row, kluster_error_code(connection),
					pstrdup(mysql_error(connection->mysql)));
}

void
kluster_fail(KlusterConnection *connection, const char *sql)
{
	if (connection->mysql == NULL)
		kluster_lost(connection);
	if (connection->begun && is_fatal(kluster_error_code(connection)))
		connection->doomed = true;
	raise_violation(connection);
	kluster_raise(connection, sql);
}

void
kluster_lost(KlusterConnection *connection)
{
	if (connection->begun)
		connection->doomed = true;
	if (connection->gives_way)
		kluster_raise_deadlock(connection);
	ereport(ERROR, (errcode(ERRCODE_CONNECTION_FAILURE),
					errmsg("%s: %s", connection->label, kluster_loss(connection)),
					connection->given_up ? errhint("Run the transaction again.") : 0));
}
