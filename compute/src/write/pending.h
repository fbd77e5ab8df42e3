/*
 * pending.h: the one rule for changes that are not sent yet.
 *
 * Rows are collected (insert.c, batch.h), and changes can be deferred (deferral.h). Whatever would see them in
 * PostgreSQL sends them first, in their order:
 *
 * - another change of their statement that does not wait behind them (kluster_before_change);
 * - a statement of a trigger or a volatile function, when it starts, unless it only reads other tables;
 * - the end of their statement (modify_end.c).
 *
 * A statement whose changes may be needed early reads all its rows first (read_ahead.h), unless a volatile function
 * must see each change in turn.
 */
#ifndef KLUSTER_PENDING_H
#define KLUSTER_PENDING_H

#include "postgres.h"

#include "executor/execdesc.h"

#include "read/calls.h"

/* Sends the collected rows of a statement, and then its deferred changes. */
extern void kluster_send_pending(EState *estate);

/* For COPY, which has no ExecutorStart. Sends the changes of outer statements. */
extern void kluster_begin_copy(EState *estate);

/* May PostgreSQL keep rows of the statement for a batch? Nothing here can send such rows early. */
extern bool kluster_may_batch(EState *estate);

/* Raises the error of a change that was sent for a function, which may have caught the error. */
extern void kluster_check_pending(EState *estate);

/* Before the executor starts a query: sends the changes of outer statements that it must see. */
extern void kluster_send_before_query(const QueryDesc *query);

/* After the executor has started a query: records it if it changes rows. */
extern void kluster_start_writer(QueryDesc *query, KlusterCalls calls);

/* Call it before the first change of a table, for kluster_start_scans(). Must the changes be deferred (deferral.h)? */
extern bool kluster_must_defer(EState *estate, Oid relid);

/* Before the first row is routed to a partition: counts the functions of the constraints that it does not inherit. */
extern void kluster_note_partition(ModifyTableState *state, ResultRelInfo *partition);

#endif
