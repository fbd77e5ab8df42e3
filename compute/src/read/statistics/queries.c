/*
 * queries.c: many small queries in few requests (see queries.h).
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "miscadmin.h"

#include "read/statistics/queries.h"
#include "remote/connections/settle.h"

/* For a UNION, MySQL opens the table once for each query. */
#define QUERIES_AT_ONCE 200
#define BYTES_AT_ONCE (512 * 1024)

#define EXPLAIN "EXPLAIN FORMAT=TRADITIONAL "
#define EXPLAIN_ID 0
#define EXPLAIN_ROWS 9

/* Sends the queries from `*next` on, and advances it. */
static KlusterResult *
send_next(const KlusterQueries *queries, const char *verb, const char *between, int *next)
{
	int end = Min(*next + QUERIES_AT_ONCE, list_length(queries->endings));
	const char *separator = verb;
	StringInfoData sql;
	KlusterResult *result;

	CHECK_FOR_INTERRUPTS();
	initStringInfo(&sql);
	for (; *next < end && sql.len < BYTES_AT_ONCE; (*next)++)
	{
		appendStringInfo(&sql, "%sSELECT %d, %s FROM %s %s", separator, *next, queries->columns,
						 queries->source, (char *) list_nth(queries->endings, *next));
		separator = between;
	}
	result = kluster_query(kluster_connection(queries->shard, KLUSTER_READ), sql.data);
	pfree(sql.data);
	return result;
}

void
kluster_end_query(uint32 shard, KlusterResult *result)
{
	kluster_close(result);
	kluster_settle(kluster_connection(shard, KLUSTER_READ), 0);
}

/*
 * They are statements of their own. In a UNION, MySQL estimates each range in spite of FORCE INDEX. InnoDB then reads up to 128 KiB of
 * its rows ahead, whatever the LIMIT is, which takes twenty times as long.
 */
bool
kluster_run_queries(const KlusterQueries *queries)
{
	bool goes_on = true;

	for (int next = 0; goes_on && next < list_length(queries->endings);)
	{
		KlusterResult *result = send_next(queries, "", "; ", &next);
		char **values;
		unsigned long *lengths;

		kluster_read_as_series(result);
		while (goes_on && kluster_fetch(result, &values, &lengths))
			goes_on = queries->take(queries->state, atoi(values[0]), values + 1, lengths + 1);
		kluster_end_query(queries->shard, result);
	}
	return goes_on;
}

static double
explained_rows(KlusterResult *result, char **values)
{
	return kluster_columns(result) > EXPLAIN_ROWS && values[EXPLAIN_ROWS] != NULL
			   ? strtod(values[EXPLAIN_ROWS], NULL)
			   : 0;
}

double *
kluster_estimate_queries(const KlusterQueries *queries)
{
	double *rows = palloc0(sizeof(double) * (list_length(queries->endings) + 1));

	for (int next = 0; next < list_length(queries->endings);)
	{
		int first = next;
		KlusterResult *result = send_next(queries, EXPLAIN, " UNION ALL ", &next);
		char **values;
		unsigned long *lengths;

		while (kluster_fetch(result, &values, &lengths))
		{
			int query = values[EXPLAIN_ID] == NULL ? -1 : first + atoi(values[EXPLAIN_ID]) - 1;

			if (query >= first && query < next)
				rows[query] = explained_rows(result, values);
		}
		kluster_close(result);
	}
	return rows;
}

double
kluster_estimate_query(uint32 shard, const char *query)
{
	KlusterResult *result =
		kluster_query(kluster_connection_in_snapshot(shard), psprintf(EXPLAIN "%s", query));
	char **values;
	unsigned long *lengths;
	double rows = 0;

	while (kluster_fetch(result, &values, &lengths))
		rows = Max(rows, explained_rows(result, values));
	kluster_close(result);
	return rows;
}
