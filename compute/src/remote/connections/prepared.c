/*
 * prepared.c: prepares and executes a statement without waiting, and converts its rows to text.
 */
#include "postgres.h"

#include <errmsg.h>
#include <mysqld_error.h>
#include <sys/socket.h>

#include "lib/stringinfo.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "remote/connections/kept.h"
#include "remote/connections/prepared.h"
#include "remote/connections/template.h"

/* Rows in text are read faster. So a statement that has returned more rows is sent as text from then on. */
#define MOST_ROWS 200

/* In bytes; the room for the values of a row that is kept between statements. */
#define ROW_BYTES 8192

struct KlusterExecution
{
	KlusterKept *kept;
	bool is_preparing;
	bool is_abandoned;
	char text[KLUSTER_TEMPLATE_BYTES + 1]; /* in case that the shard cannot use the prepared statement */
	int rows;
	int columns; /* that the arrays have room for */
	char **values;
	unsigned long *lengths;
	StringInfoData row;
};

static int prepare_threshold = 4;

/* That of the statement which is being started. The client library has copied its values when the execution is suspended. */
static KlusterTemplate template;

void
kluster_prepared_init(void)
{
	DefineCustomIntVariable("kluster.prepare_threshold",
							"A shard prepares a statement when a session sends it for this time; 0: never.",
							NULL, &prepare_threshold, prepare_threshold, 0, 1000, PGC_USERSET, 0, NULL, NULL,
							NULL);
}

bool
kluster_is_preparing(const KlusterConnection *connection)
{
	return connection->running != NULL && connection->running->is_preparing;
}

void
kluster_abandon_preparation(KlusterConnection *connection)
{
	if (kluster_is_preparing(connection))
		connection->running->is_abandoned = true;
}

/* Is the text of a value the same as the server would send? The client library writes floating-point numbers differently. */
static bool
has_same_text(const MYSQL_FIELD *field)
{
	switch (field->type)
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
		case MYSQL_TYPE_DATE:
		case MYSQL_TYPE_DATETIME:
			return true;
		default:
			return false;
	}
}

static bool
has_same_texts(MYSQL_STMT *statement)
{
	for (unsigned int i = 0; i < mysql_stmt_field_count(statement); i++)
		if (!has_same_text(&mariadb_stmt_fetch_fields(statement)[i]))
			return false;
	return true;
}

/* After an error of the client library itself, the rest of the reply cannot be read. */
static void
lose_connection(MYSQL *mysql)
{
	(void) shutdown(mysql_get_socket(mysql), SHUT_RDWR);
	mysql->net.last_errno = CR_SERVER_LOST;
	strlcpy(mysql->net.last_error, "the answer to a prepared statement cannot be read",
			sizeof(mysql->net.last_error));
}

static void
send_as_text(KlusterConnection *connection, int *failed)
{
	KlusterExecution *execution = connection->running;

	kluster_close_kept(connection->mysql, execution->kept);
	connection->running = NULL;
	connection->waits =
		mysql_real_query_start(failed, connection->mysql, execution->text, strlen(execution->text));
}

static void
end_execution(KlusterConnection *connection, int *failed)
{
	unsigned int code = mysql_errno(connection->mysql);

	if (*failed != 0 && code == ER_NEED_REPREPARE)
	{
		send_as_text(connection, failed);
		return;
	}
	if (*failed != 0 && code == 0)
		lose_connection(connection->mysql);
	if (*failed != 0 || mysql_field_count(connection->mysql) == 0)
		connection->running = NULL;
	else if (!has_same_texts(connection->running->kept->statement))
	{
		/* DDL has changed a type. convert_row() keeps its values exact. */
		connection->running->kept->refused = true;
	}
}

static void
execute(KlusterConnection *connection, int *failed)
{
	MYSQL_STMT *statement = connection->running->kept->statement;

	if (mysql_stmt_param_count(statement) != template.count || !has_same_texts(statement) ||
		mysql_stmt_bind_param(statement, template.values) != 0)
	{
		connection->running->kept->refused = true;
		send_as_text(connection, failed);
		return;
	}
	connection->waits = mysql_stmt_execute_start(failed, statement);
	if (connection->waits == 0)
		end_execution(connection, failed);
}

/* Has the wait for a lock or for the server failed? That is the outcome of the statement, and may have ended its transaction. */
static bool
is_failed_wait(unsigned int code)
{
	return code == ER_LOCK_DEADLOCK || code == ER_LOCK_WAIT_TIMEOUT || code == ER_QUERY_INTERRUPTED ||
		   (code >= CR_MIN_ERROR && code <= CR_MAX_ERROR);
}

static void
end_preparation(KlusterConnection *connection, int *failed)
{
	KlusterExecution *execution = connection->running;
	unsigned int code = mysql_errno(connection->mysql);

	execution->is_preparing = false;
	execution->kept->is_prepared = *failed == 0;
	if (execution->is_abandoned || (*failed != 0 && is_failed_wait(code)))
	{
		*failed = 1;
		connection->running = NULL;
	}
	else if (*failed != 0)
	{
		execution->kept->refused = true;
		send_as_text(connection, failed);
	}
	else if (kluster_make_template(&template, execution->text))
		execute(connection, failed);
	else
		send_as_text(connection, failed);
}

static KlusterExecution *
execution_of(KlusterConnection *connection)
{
	MemoryContext caller = MemoryContextSwitchTo(TopMemoryContext);
	KlusterExecution *execution = connection->execution;

	if (execution == NULL)
		execution = connection->execution = palloc0(sizeof(KlusterExecution));
	if (execution->row.maxlen > ROW_BYTES)
	{
		pfree(execution->row.data);
		execution->row = (StringInfoData){0};
	}
	if (execution->row.data == NULL)
		initStringInfo(&execution->row);
	MemoryContextSwitchTo(caller);
	return execution;
}

bool
kluster_start_prepared(KlusterConnection *connection, const char *text, int *failed)
{
	KlusterExecution *execution;
	KlusterKept *kept;

	if (prepare_threshold == 0 || connection->statement_room == 0 || !kluster_make_template(&template, text))
		return false;
	if (connection->kept == NULL)
		connection->kept = kluster_begin_kept(connection->mysql, connection->statement_room);
	kept = kluster_find_kept(connection->kept, template.sql, template.length, prepare_threshold);
	if (kept != NULL && kept->refused)
		kluster_close_kept(connection->mysql, kept);
	if (kept == NULL || kept->refused)
		return false;
	execution = execution_of(connection);
	execution->kept = kept;
	execution->rows = 0;
	execution->is_abandoned = false;
	execution->is_preparing = !kept->is_prepared;
	strlcpy(execution->text, text, sizeof(execution->text));
	if (kept->statement == NULL && (kept->statement = mysql_stmt_init(connection->mysql)) == NULL)
		return false;
	connection->running = execution;
	if (!execution->is_preparing)
		execute(connection, failed);
	else
	{
		connection->waits = mysql_stmt_prepare_start(failed, kept->statement, kept->sql, template.length);
		if (connection->waits == 0)
			end_preparation(connection, failed);
	}
	return true;
}

void
kluster_continue_prepared(KlusterConnection *connection, int *failed, int happened)
{
	KlusterExecution *execution = connection->running;

	if (execution->is_preparing)
	{
		connection->waits = mysql_stmt_prepare_cont(failed, execution->kept->statement, happened);
		if (connection->waits == 0)
			end_preparation(connection, failed);
		return;
	}
	connection->waits = mysql_stmt_execute_cont(failed, execution->kept->statement, happened);
	if (connection->waits == 0)
		end_execution(connection, failed);
}

MYSQL_RES *
kluster_prepared_rows(KlusterConnection *connection)
{
	KlusterExecution *execution = connection->running;
	int columns = (int) mysql_stmt_field_count(execution->kept->statement);
	MYSQL_RES *rows;

	if (columns > execution->columns)
	{
		char **values = MemoryContextAlloc(TopMemoryContext, (sizeof(char *) + sizeof(long)) * columns);

		if (execution->values != NULL)
			pfree(execution->values);
		execution->values = values;
		execution->lengths = (unsigned long *) (values + columns);
		execution->columns = columns;
	}
	rows = mysql_stmt_result_metadata(execution->kept->statement);
	if (rows == NULL)
	{
		lose_connection(connection->mysql);
		return NULL;
	}
	/* For mysql_fetch_lengths(). */
	rows->current_row = execution->values;
	rows->lengths = execution->lengths;
	return rows;
}

/* Appends the value and a zero byte. Returns false for NULL. */
static bool
append_value(StringInfo out, MYSQL_STMT *statement, int column, unsigned long *length)
{
	my_bool is_null = 0;
	my_bool is_cut = 0;
	double number = 0;
	MYSQL_BIND value = {.buffer_type = MYSQL_TYPE_STRING,
						.length = length,
						.is_null = &is_null,
						.error = &is_cut};
	int start = out->len;

	if (mariadb_stmt_fetch_fields(statement)[column].type == MYSQL_TYPE_DOUBLE)
	{
		value.buffer_type = MYSQL_TYPE_DOUBLE;
		value.buffer = &number;
		mysql_stmt_fetch_column(statement, &value, column, 0);
		appendStringInfo(out, "%.17g", number);
		*length = out->len - start;
	}
	else
	{
		/* The second attempt has room for the length that the first one has told. */
		*length = 0;
		do
		{
			enlargeStringInfo(out, (int) *length + 2);
			value.buffer = out->data + start;
			value.buffer_length = out->maxlen - start - 2;
			mysql_stmt_fetch_column(statement, &value, column, 0);
		} while (!is_null && *length > value.buffer_length);
	}
	if (is_null)
		*length = 0;
	out->len = start + (int) *length;
	appendStringInfoChar(out, '\0');
	return !is_null;
}

static MYSQL_ROW
convert_row(KlusterExecution *execution)
{
	MYSQL_STMT *statement = execution->kept->statement;
	int columns = (int) mysql_stmt_field_count(statement);
	char *at;

	resetStringInfo(&execution->row);
	for (int i = 0; i < columns; i++)
		execution->values[i] =
			append_value(&execution->row, statement, i, &execution->lengths[i]) ? "" : NULL;
	/* Only now, because the buffer may have moved. */
	at = execution->row.data;
	for (int i = 0; i < columns; i++)
	{
		if (execution->values[i] != NULL)
			execution->values[i] = at;
		at += execution->lengths[i] + 1;
	}
	if (++execution->rows > MOST_ROWS)
		execution->kept->refused = true;
	return execution->values;
}

static void
end_fetch(KlusterConnection *connection, MYSQL_ROW *row, int outcome)
{
	if (connection->waits != 0)
		return;
	*row = outcome == 0 ? convert_row(connection->running) : NULL;
	if (outcome != 0 && outcome != MYSQL_NO_DATA && mysql_errno(connection->mysql) == 0)
		lose_connection(connection->mysql);
}

void
kluster_start_prepared_row(KlusterConnection *connection, MYSQL_ROW *row)
{
	int outcome = 0;

	connection->waits = mysql_stmt_fetch_start(&outcome, connection->running->kept->statement);
	end_fetch(connection, row, outcome);
}

void
kluster_continue_prepared_row(KlusterConnection *connection, MYSQL_ROW *row, int happened)
{
	int outcome = 0;

	connection->waits = mysql_stmt_fetch_cont(&outcome, connection->running->kept->statement, happened);
	end_fetch(connection, row, outcome);
}
