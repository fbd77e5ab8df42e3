/*
 * batch.h: collects the rows of an UPDATE, a DELETE or an upsert, and changes many of them in one statement (batch_text.h).
 *
 * The rows are locked already. So the outcome of a change is known when it is
 * collected, unless the statement fails. pending.h says when a batch is sent before it is full.
 *
 * If a key refuses a batch, its rows are sent one by one, so that the error is about the right row and has its values.
 */
#ifndef KLUSTER_BATCH_H
#define KLUSTER_BATCH_H

#include "postgres.h"

#include "write/modify_state.h"

typedef struct KlusterBatch KlusterBatch;

/* One change, as the statement has computed it. */
typedef struct KlusterRowChange
{
	const char *condition;	  /* for its primary key or number, without WHERE (row_identity.h) */
	TupleTableSlot *after;	  /* NULL for a DELETE */
	const Bitmapset *changed; /* kluster_changed_columns() */
} KlusterRowChange;

/* For a table that was not made by CREATE TABLE, each row is sent alone, and its condition can be any. */
extern KlusterBatch *kluster_begin_batch(KlusterModify *modify);

/* The attribute numbers of the written columns in which the rows differ. */
extern Bitmapset *
kluster_changed_columns(const KlusterModify *modify, HeapTuple before, TupleTableSlot *after);

/* May send this batch, and those that began before it. */
extern void kluster_collect_change(KlusterBatch *batch, const KlusterRowChange *change);

/* Are there rows that kluster_send_batch() would send? `batch` may be NULL. */
extern bool kluster_batch_waits(const KlusterBatch *batch);

/* The shard may still execute the statement when this returns (kluster_await_rows). */
extern void kluster_send_batch(KlusterBatch *batch);

#endif
