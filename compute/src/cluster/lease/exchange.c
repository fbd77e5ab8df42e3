/*
 * exchange.c: statements on the metadata server for advisory locks, notifications and waits (see exchange.h).
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/timestamp.h"

#include "base/caught.h"
#include "base/quote.h"
#include "cluster/lease/exchange.h"
#include "remote/connections/connect.h"
#include "remote/connections/wait.h"
#include "remote/connections/wire.h"
#include "remote/statements/contention.h"
#include "topology/topology.h"

/* In µs, between attempts. */
#define PAUSE_MICROSECONDS 100000L

/* The number of the connection that has the variables. */
static uint64 prepared = 0;

static const char *
with_variables(KlusterConnection *connection, const char *sql)
{
	const KlusterTopology *topology = kluster_topology();
	StringInfoData out;

	if (prepared == kluster_connection_number(connection))
		return sql;
	prepared = kluster_connection_number(connection);
	initStringInfo(&out);
	appendStringInfoString(&out, "USE ");
	kluster_append_identifier(&out, topology->metadata_database);
	appendStringInfo(&out, "; SET @cluster = %u, @node = %u; %s", topology->cluster_id, topology->comp_id,
					 sql);
	return out.data;
}

static KlusterRow *
copied_row(int columns, char **values, const unsigned long *lengths)
{
	KlusterRow *row = palloc(sizeof(KlusterRow));

	row->values = palloc0(columns * sizeof(char *));
	row->lengths = palloc(columns * sizeof(unsigned long));
	for (int i = 0; i < columns; i++)
	{
		row->lengths[i] = lengths[i];
		if (values[i] != NULL)
			row->values[i] = memcpy(palloc(lengths[i] + 1), values[i], lengths[i] + 1);
	}
	return row;
}

static List *
read_rows(KlusterConnection *connection, const char *sql)
{
	KlusterResult *result = kluster_query(connection, with_variables(connection, sql));
	List *rows = NIL;
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
		rows = lappend(rows, copied_row(kluster_columns(result), values, lengths));
	kluster_close(result);
	return rows;
}

KlusterConnection *
kluster_exchange_connection(void)
{
	return kluster_reach(KLUSTER_METADATA, KLUSTER_EXCHANGE_CONNECTION);
}

List *
kluster_exchange(const char *sql)
{
	KlusterConnection *connection = kluster_exchange_connection();
	List *volatile rows = NIL;

	PG_TRY();
	{
		rows = read_rows(connection, sql);
	}
	PG_CATCH();
	{
		/* The text may have ended in the middle of its transaction. */
		kluster_drop(connection);
		PG_RE_THROW();
	}
	PG_END_TRY();
	kluster_rest(connection);
	return rows;
}

uint64
kluster_exchange_count(const char *sql)
{
	(void) kluster_exchange(sql);
	return kluster_cached_connection(KLUSTER_METADATA, KLUSTER_EXCHANGE_CONNECTION)->affected;
}

typedef struct Question
{
	const char *sql;
	List *rows;
} Question;

static void
attempt_exchange(void *argument)
{
	Question *question = argument;

	question->rows = kluster_exchange(question->sql);
}

List *
kluster_insist_on_exchange(const char *sql)
{
	Question question = {.sql = sql};

	kluster_insist(attempt_exchange, &question);
	return question.rows;
}

static bool
try_once(const char *sql, TimestampTz until)
{
	KlusterConnection *connection = kluster_cached_connection(KLUSTER_METADATA, KLUSTER_EXCHANGE_CONNECTION);
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;
	volatile bool done = false;

	/* Opening a connection has no deadline of its own. */
	connection->patience = (int) Max(TimestampDifferenceMilliseconds(GetCurrentTimestamp(), until), 1);
	PG_TRY();
	{
		if (connection->mysql == NULL || kluster_has_moved(connection))
			kluster_reopen(connection);
		done = kluster_try_execute(connection, with_variables(connection, sql), until);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(caller);
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
	connection->patience = 0;
	if (!done)
		kluster_drop(connection);
	kluster_rest(connection);
	return done;
}

bool
kluster_try_exchange(const char *sql, int milliseconds)
{
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), milliseconds);
	bool done;

	/* A cancel would be lost with the errors. */
	HOLD_INTERRUPTS();
	while (!(done = try_once(sql, until)) && GetCurrentTimestamp() < until)
		pg_usleep(PAUSE_MICROSECONDS);
	RESUME_INTERRUPTS();
	return done;
}

uint64
kluster_number_in(const KlusterRow *row, int column)
{
	return row->values[column] == NULL ? 0 : strtoull(row->values[column], NULL, 10);
}

uint64
kluster_first_number(List *rows)
{
	return rows == NIL ? 0 : kluster_number_in(linitial(rows), 0);
}

char *
kluster_name_literal(const char *name)
{
	StringInfoData out;

	initStringInfo(&out);
	kluster_append_bytes(&out, name, strlen(name));
	return out.data;
}
