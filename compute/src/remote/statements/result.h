/*
 * result.h: the rows of a query. connection.h has the functions that read them.
 */
#ifndef KLUSTER_RESULT_H
#define KLUSTER_RESULT_H

#include "remote/connections/state.h"
#include "utils/resowner.h"

/* Like kluster_query_start(), for a connection that is free. */
extern KlusterResult *
kluster_start_result(KlusterConnection *connection, const char *sql, int level, bool is_question);

/* The rows of a question come again if a failover interrupts it. It ends without an error if NOWAIT meets a lock. Has it? */
extern bool kluster_is_refused(const KlusterResult *result);

/*
 * For a query whose last field numbers its parts from 0, in ascending order. Its rows are then read only through the results of the next
 * function, which lack that field, and only by kluster_fetch(). It is closed with the last of them.
 */
extern void kluster_divide_result(KlusterResult *whole, int parts);

/* In the current memory context. */
extern KlusterResult *kluster_share_of(KlusterResult *whole, int part);

/* Call it before the first fetch. Stores the rows locally, and returns their number. */
extern uint64 kluster_store_and_count(KlusterResult *result);

/* Do its rows still come from the connection? EXPLAIN ANALYZE discards them before their scan ends. */
extern bool kluster_is_receiving(const KlusterResult *result);

/* Was it given to kluster_read_as_series()? */
extern bool kluster_is_series(const KlusterResult *result);

/* Does it belong to this memory, or to a part of it? */
extern bool kluster_is_result_in(const KlusterResult *result, MemoryContext context);

/* Stores the remaining rows locally, so that the connection can be used. */
extern void kluster_store_aside(KlusterResult *result);

/* Stores the rows that a cursor or scan still expects locally, because the remote transaction ends. */
extern void kluster_keep_rows(KlusterConnection *connection);

/* Likewise for the results of this owner that the rollback of a subtransaction above `level` would discard. */
extern void kluster_keep_rows_above(ResourceOwner owner, int level);

/*
 * Does the running statement belong to subtransactions outside of this level, in their current state? Then
 * the end of a subtransaction of this level does not affect it.
 */
extern bool kluster_outlives(KlusterConnection *connection, int level);

#endif
