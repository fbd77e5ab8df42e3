/*
 * metadata.c: single statements on the metadata server.
 */
#include "postgres.h"

#include "utils/timestamp.h"

#include "base/quote.h"
#include "remote/connections/state.h"
#include "remote/connections/settle.h"
#include "remote/connections/wire.h"
#include "remote/statements/contention.h"
#include "remote/statements/metadata.h"
#include "topology/topology.h"

#define WAKE_MILLISECONDS 10000

typedef struct Question
{
	const char *sql;
	List *rows;
	uint64 matched;
} Question;

char *
kluster_metadata_table(const char *name)
{
	StringInfoData out;

	initStringInfo(&out);
	kluster_append_identifier(&out, kluster_topology()->metadata_database);
	appendStringInfoChar(&out, '.');
	kluster_append_identifier(&out, name);
	return out.data;
}

char *
kluster_ddl_log_table(void)
{
	return kluster_metadata_table(psprintf("ddl_ops_log_%s", kluster_topology()->cluster_name));
}

char *
kluster_literal(const char *value)
{
	StringInfoData out;

	if (value == NULL)
		return pstrdup("NULL");
	initStringInfo(&out);
	kluster_append_literal(&out, value, strlen(value));
	return out.data;
}

uint64
kluster_number_of(const char *value)
{
	return value == NULL ? 0 : strtoull(value, NULL, 10);
}

List *
kluster_rows(KlusterConnection *connection, const char *sql)
{
	KlusterResult *result = kluster_query(connection, sql);
	char **values;
	unsigned long *lengths;
	List *rows = NIL;

	while (kluster_fetch(result, &values, &lengths))
	{
		char **row = palloc(sizeof(char *) * kluster_columns(result));

		for (int i = 0; i < kluster_columns(result); i++)
			row[i] = values[i] == NULL ? NULL : pstrdup(values[i]);
		rows = lappend(rows, row);
	}
	kluster_close(result);
	return rows;
}

static char *
first_value(List *rows)
{
	return rows == NIL ? NULL : ((char **) linitial(rows))[0];
}

char *
kluster_value(KlusterConnection *connection, const char *sql)
{
	return first_value(kluster_rows(connection, sql));
}

void
kluster_keep_metadata_session(bool keeps)
{
	kluster_cached_connection(KLUSTER_METADATA, 0)->has_user_locks = keeps;
	kluster_rest_metadata();
}

static void
attempt_statement(void *argument)
{
	Question *question = argument;

	kluster_execute(kluster_metadata_connection(), question->sql, &question->matched);
}

uint64
kluster_metadata_execute(const char *sql)
{
	Question question = {.sql = sql};

	kluster_insist(attempt_statement, &question);
	kluster_rest_metadata();
	return question.matched;
}

static void
attempt_query(void *argument)
{
	Question *question = argument;

	question->rows = kluster_rows(kluster_metadata_connection(), question->sql);
}

List *
kluster_metadata_rows(const char *sql)
{
	Question question = {.sql = sql};

	kluster_insist(attempt_query, &question);
	kluster_rest_metadata();
	return question.rows;
}

char *
kluster_metadata_value(const char *sql)
{
	return first_value(kluster_metadata_rows(sql));
}

uint64
kluster_metadata_number(const char *sql)
{
	return kluster_number_of(kluster_metadata_value(sql));
}

void
kluster_wake_manager(void)
{
	KlusterConnection *connection = kluster_metadata_connection();
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), WAKE_MILLISECONDS);
	char *sql = psprintf("CALL %s()", kluster_metadata_table("kluster_wake_manager"));

	if (!kluster_try_execute(connection, sql, until))
		kluster_settle(connection, until);
}

bool
kluster_metadata_has(const char *name)
{
	return kluster_metadata_number(psprintf(
			   "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s",
			   kluster_literal(kluster_topology()->metadata_database), kluster_literal(name))) > 0;
}
