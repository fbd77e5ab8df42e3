/*
 * history.h: which transactions the primary of a shard had at which time of this compute node.
 *
 * A replica that has the transactions of a time has every commit that a client was told before this time. That includes those whose
 * branch was only prepared then: a time counts only when the branches of this compute node that were prepared at it have ended, and
 * with the transactions of that later moment. So it does not matter who finishes a commit, and when.
 */
#ifndef KLUSTER_REPLICAS_HISTORY_H
#define KLUSTER_REPLICAS_HISTORY_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "remote/replicas/gtid_set.h"

/* All zero at first. Its lists are in the memory context of the calls. */
typedef struct KlusterHistory
{
	List *samples;	   /* the oldest first */
	List *prepared;	   /* the names of the branches that were prepared ... */
	int64 prepared_at; /* ... at this time, which does not count yet */
} KlusterHistory;

/* Adds what the primary has answered to a question of `asked_at`: first the names of prepared branches, then its transactions. */
extern void kluster_extend_history(KlusterHistory *history, int64 asked_at, const List *prepared,
								   const KlusterGtidSet *executed);

/* The latest time whose transactions are in the set; 0: none. */
extern int64 kluster_time_of_gtids(const KlusterHistory *history, const KlusterGtidSet *set);

#endif
