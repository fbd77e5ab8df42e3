/*
 * decision_queue.h: sessions hand their decisions to the decision writer, which writes all that are ready with one statement. So
 * they need no connection to the metadata server.
 *
 * The commit log has a unique key, so writing a decision twice does no harm. Whenever a write fails or takes long, each of its
 * sessions finds its decision out by itself.
 */
#ifndef KLUSTER_DECISION_QUEUE_H
#define KLUSTER_DECISION_QUEUE_H

#include "nodes/pg_list.h"

#include "remote/statements/global_transaction.h"

/* A row of the commit log. */
typedef struct KlusterLogRow
{
	KlusterGlobalTransaction transaction;
	const char *shards;
} KlusterLogRow;

/* Has the writer a connection that seems to work? */
extern bool kluster_has_decision_writer(void);

/* Returns true if the writer has committed the row, and false if that is unknown. Never fails. */
extern bool kluster_hand_over_decision(const KlusterLogRow *row);

/* The rest is for the writer. */

/* With false, the sessions that wait go on by themselves. */
extern void kluster_offer_writing(bool is_ready);

/* Copies of the rows (KlusterLogRow) that wait. The latch is set when there are more. */
extern List *kluster_take_decisions(void);

extern void kluster_answer_decisions(bool are_written);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_decision_queue_init(void);

#endif
