/*
 * failed_queries.h: ends what the extension keeps for a query as soon as the query has failed.
 *
 * Whatever belongs to a query is forgotten by a callback of its memory. But PostgreSQL can keep the memory of a failed query: that of a
 * cursor until it is closed, and that of a SQL function in PL/pgSQL even beyond a COMMIT. Its unsent rows, results and snapshots would
 * then meet later statements. So the callbacks run when the query's resources are released.
 */
#ifndef KLUSTER_FAILED_QUERIES_H
#define KLUSTER_FAILED_QUERIES_H

#include "postgres.h"

#include "nodes/execnodes.h"
#include "utils/resowner.h"

/* For a query or COPY that has begun with these resources. */
extern void kluster_watch_query(EState *estate, ResourceOwner resources);

/* Call it when these resources are released by an abort. */
extern void kluster_end_failed_queries(ResourceOwner resources);

#endif
