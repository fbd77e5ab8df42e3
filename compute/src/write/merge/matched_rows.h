/*
 * matched_rows.h: WHEN MATCHED, which PostgreSQL can execute only for its own tables.
 *
 * A step above the join keeps the matched rows, and changes them as an UPDATE or DELETE would. PostgreSQL gets the others, and those that
 * have lost their match during a wait. It inserts them, and fires the triggers for the statement.
 */
#ifndef KLUSTER_MATCHED_ROWS_H
#define KLUSTER_MATCHED_ROWS_H

#include "postgres.h"

#include "executor/execdesc.h"

#include "read/calls.h"

/* After kluster_start_writer(). Does nothing for a query without a MERGE into sharded tables. */
extern void kluster_take_matched_rows(QueryDesc *query, KlusterCalls calls);

#endif
