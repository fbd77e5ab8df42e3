/*
 * prepared.c: reads single rows by statements that the shard keeps prepared.
 */
#include "postgres.h"

#include <mysqld_error.h>

#include "access/xact.h"

#include "remote/connections/footprint.h"
#include "remote/connections/prepared.h"
#include "remote/connections/wait.h"

/* A statement is prepared when it is executed for this time, because preparing needs a round trip of its own. */
#define USES_UNTIL_PREPARED 4

/* In bytes; longer values are copied once more. */
#define SHORT_VALUE 256

static uint64 executions = 0;

/* Continues the operation until its end; false if the connection was closed instead. */
static bool
complete(KlusterConnection *connection, int *outcome, TimestampTz until)
{
	while (connection->waits != 0)
	{
		int happened = kluster_wait(connection, connection->waits, until);

		if (happened == MYSQL_WAIT_TIMEOUT)
		{
			kluster_drop(connection);
			return false;
		}
		connection->waits = connection->proceed(outcome, connection->running->statement, happened);
	}
	return true;
}

static bool
prepare(KlusterConnection *connection, KlusterKept *kept, int count)
{
	MYSQL_BIND parameters[KLUSTER_LOOKUP_VALUES] = {0};
	int failed = 0;

	kept->refused = true;
	kept->statement = mysql_stmt_init(connection->mysql);
	if (kept->statement == NULL)
		return false;
	connection->proceed = mysql_stmt_prepare_cont;
	connection->waits = mysql_stmt_prepare_start(&failed, kept->statement, kept->sql, strlen(kept->sql));
	if (!complete(connection, &failed, 0) || failed != 0 || mysql_stmt_param_count(kept->statement) != count)
		return false;
	for (int i = 0; i < count; i++)
		parameters[i] = (MYSQL_BIND){.buffer_type = MYSQL_TYPE_LONGLONG, .buffer = &kept->values[i]};
	kept->refused = mysql_stmt_bind_param(kept->statement, parameters) != 0;
	return !kept->refused;
}

/* Does the client library convert the values of this type to the same text as the server? */
static bool
has_same_text(enum enum_field_types type)
{
	switch (type)
	{
		case MYSQL_TYPE_TINY:
		case MYSQL_TYPE_SHORT:
		case MYSQL_TYPE_INT24:
		case MYSQL_TYPE_LONG:
		case MYSQL_TYPE_LONGLONG:
		case MYSQL_TYPE_NEWDECIMAL:
		case MYSQL_TYPE_VARCHAR:
		case MYSQL_TYPE_VAR_STRING:
		case MYSQL_TYPE_STRING:
		case MYSQL_TYPE_TINY_BLOB:
		case MYSQL_TYPE_BLOB:
		case MYSQL_TYPE_MEDIUM_BLOB:
		case MYSQL_TYPE_LONG_BLOB:
		case MYSQL_TYPE_JSON:
			return true;
		default:
			return false;
	}
}

/* A copy of the value with a zero byte at its end; NULL for NULL. */
static char *
copy_value(MYSQL_STMT *statement, int column, unsigned long *length)
{
	char start[SHORT_VALUE];
	my_bool is_null = 0;
	MYSQL_BIND value = {.buffer_type = MYSQL_TYPE_STRING,
						.buffer = start,
						.buffer_length = sizeof(start),
						.length = length,
						.is_null = &is_null};
	char *copy;

	*length = 0;
	mysql_stmt_fetch_column(statement, &value, column, 0);
	if (is_null)
		return NULL;
	copy = palloc(*length + 1);
	if (*length < sizeof(start))
		memcpy(copy, start, *length);
	else
	{
		value.buffer = copy;
		value.buffer_length = *length;
		mysql_stmt_fetch_column(statement, &value, column, 0);
	}
	copy[*length] = '\0';
	return copy;
}

static bool
copy_row(MYSQL_STMT *statement, KlusterRow *row)
{
	int columns = (int) mysql_stmt_field_count(statement);
	const MYSQL_FIELD *fields = mariadb_stmt_fetch_fields(statement);

	row->values = palloc(sizeof(char *) * (columns + 1));
	row->lengths = palloc(sizeof(unsigned long) * (columns + 1));
	for (int i = 0; i < columns; i++)
	{
		if (!has_same_text(fields[i].type))
			return false;
		row->values[i] = copy_value(statement, i, &row->lengths[i]);
	}
	return true;
}

static bool
execute(KlusterConnection *connection, MYSQL_STMT *statement)
{
	int failed = 0;

	connection->proceed = mysql_stmt_execute_cont;
	connection->waits = mysql_stmt_execute_start(&failed, statement);
	return complete(connection, &failed, 0) && failed == 0;
}

/* Returns 0 if there is a row, MYSQL_NO_DATA at the end, and other values after a failure. */
static int
next_row(KlusterConnection *connection, MYSQL_STMT *statement, TimestampTz until)
{
	int outcome = 0;

	connection->proceed = mysql_stmt_fetch_cont;
	connection->waits = mysql_stmt_fetch_start(&outcome, statement);
	return complete(connection, &outcome, until) ? outcome : 1;
}

static KlusterFetch
run(KlusterConnection *connection, KlusterKept *kept, const KlusterLookup *lookup, KlusterRow *row)
{
	int outcome;

	if (kept->statement == NULL && !prepare(connection, kept, lookup->count))
		return KLUSTER_LATER;
	memcpy(kept->values, lookup->values, sizeof(int64) * lookup->count);
	if (!execute(connection, kept->statement))
		return KLUSTER_LATER;
	outcome = next_row(connection, kept->statement, 0);
	if (outcome == MYSQL_NO_DATA)
		return KLUSTER_END;
	if (outcome != 0)
		return KLUSTER_LATER;
	kept->refused = !copy_row(kept->statement, row);
	return !kept->refused && next_row(connection, kept->statement, 0) == MYSQL_NO_DATA ? KLUSTER_ROW
																					   : KLUSTER_LATER;
}

/* Do neither rows of others nor the begin of a transaction have to be sent or read before? */
static bool
is_ready(KlusterConnection *connection, int level)
{
	return connection->mysql != NULL && !connection->in_reply && connection->rows == NULL &&
		   (!connection->active || (connection->begun && connection->depth >= level));
}

/* Closes the running statement after reading its remaining rows, for which mysql_stmt_close() would wait without end. */
static void
end_running(KlusterConnection *connection, TimestampTz until)
{
	KlusterKept *kept = connection->running;

	while (next_row(connection, kept->statement, until) == 0)
		;
	if (connection->mysql != NULL)
		kluster_close_kept(connection->mysql, kept);
}

KlusterFetch
kluster_look_up(KlusterConnection *connection, const KlusterLookup *lookup, KlusterRow *row)
{
	KlusterKept *kept;
	KlusterFetch fetched;

	if (!is_ready(connection, lookup->level))
		return KLUSTER_LATER;
	kluster_note_statement(connection, lookup->sql);
	kept = kluster_find_kept(&connection->kept, connection->mysql, lookup->sql);
	kept->used_at = ++executions;
	if (kept->refused || ++kept->uses < USES_UNTIL_PREPARED)
		return KLUSTER_LATER;
	/* If the wait is interrupted, kluster_abandon_lookup() ends the statement. */
	connection->in_reply = true;
	connection->reply_level = GetCurrentTransactionNestLevel();
	connection->stream = NULL;
	connection->sending = false;
	connection->running = kept;
	fetched = run(connection, kept, lookup, row);
	if (fetched == KLUSTER_LATER && connection->mysql != NULL && kept->statement != NULL)
	{
		/* The server has rolled back the transaction. So the same statement as text would read the rows of another one. */
		if (connection->begun && mysql_stmt_errno(kept->statement) == ER_LOCK_DEADLOCK)
			connection->doomed = true;
		end_running(connection, 0);
	}
	/* When the connection was closed, all statements were forgotten. */
	if (connection->mysql == NULL)
		return KLUSTER_LATER;
	connection->in_reply = false;
	connection->running = NULL;
	return fetched;
}

void
kluster_abandon_lookup(KlusterConnection *connection, TimestampTz until)
{
	int outcome;

	if (!complete(connection, &outcome, until))
		return;
	end_running(connection, until);
	if (connection->mysql == NULL)
		return;
	connection->in_reply = false;
	connection->running = NULL;
}
