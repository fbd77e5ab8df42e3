/*
 * together.h: sends the queries for several partitions as one request for each shard, to all shards at once.
 *
 * The request is a UNION ALL, whose parts MySQL executes one after the other. Each costs it a fifth of a statement of its own.
 */
#ifndef KLUSTER_TOGETHER_H
#define KLUSTER_TOGETHER_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "remote/connection.h"

typedef struct KlusterPartQuery
{
	KlusterConnection *connection;
	const char *sql; /* a SELECT, or ranges (route_text.h), of which each then has the whole limit */

	/* A union converts the fields of its parts to common types. So only queries with the same number go together; 0: with none. */
	uint64 types;
	bool is_question; /* see kluster_is_refused(); only without `types` */

	struct KlusterMeter *meter; /* the first one of a request gets all its work; may be NULL */
	MemoryContext context;		/* for the result */
	KlusterResult *result;
} KlusterPartQuery;

/* Adds a field to KlusterPartQuery.types. */
extern uint64 kluster_with_field_type(uint64 types, Oid type, int32 typmod);

/*
 * Like kluster_query_start() for each of the KlusterPartQueries. Their results are read with a wait, best in this order. The current memory
 * context must exist until they are closed. After an error, some may have a result.
 */
extern void kluster_start_together(const List *queries, int level);

#endif
