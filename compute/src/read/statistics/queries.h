/*
 * queries.h: sends many small queries with the same columns to a shard, in few requests.
 */
#ifndef KLUSTER_QUERIES_H
#define KLUSTER_QUERIES_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "remote/connection.h"

typedef struct KlusterQueries
{
	uint32 shard;
	const char *columns;
	const char *source; /* for FROM */
	List *endings;		/* of each query: its text after the source */

	/* Gets each row with the position of its query. If it returns false, no more rows are read. */
	bool (*take)(void *state, int query, char **values, unsigned long *lengths);
	void *state;
} KlusterQueries;

/* Returns false if `take` has done so. */
extern bool kluster_run_queries(const KlusterQueries *queries);

/* Closes a result, and stops its query. Until then it would keep DDL waiting on the shard. */
extern void kluster_end_query(uint32 shard, KlusterResult *result);

/* The number of rows that MySQL expects each query to read. It reads none for this. They must have no ORDER BY and no LIMIT. */
extern double *kluster_estimate_queries(const KlusterQueries *queries);

/* The same for the text of one query. It may be part of the snapshots of the running statement. */
extern double kluster_estimate_query(uint32 shard, const char *query);

#endif
