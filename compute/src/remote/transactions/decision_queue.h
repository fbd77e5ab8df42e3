/*
 * decision_queue.h: lets one session write the decisions of all that have become ready during the last write.
 *
 * The commit log has a unique key, so writing a decision twice does no harm. Whenever the write of a group fails or takes long, each
 * of its sessions finds its decision out by itself.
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

/*
 * Has the row written, by another session or by `write`, which gets a list of rows and returns whether they are committed. Returns
 * false if that is unknown. Raises an error only if `write` does.
 */
extern bool kluster_write_in_group(const KlusterLogRow *row, bool (*write)(const List *rows, void *argument),
								   void *argument);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_decision_queue_init(void);

#endif
