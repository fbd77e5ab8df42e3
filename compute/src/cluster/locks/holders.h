/*
 * holders.h: the processes of this compute node that hold locks for transactions of others, in shared memory.
 */
#ifndef KLUSTER_HOLDERS_H
#define KLUSTER_HOLDERS_H

#include "postgres.h"

#include "datatype/timestamp.h"

#include "cluster/locks/lockers.h"

/* More transactions wait until one of them has ended. */
#define KLUSTER_MOST_HOLDERS 64

typedef struct KlusterHolder
{
	uint64 token;
	uint32 comp_id; /* of the session */
	int session;	/* its process id there */
	TimestampTz ordered;
	int pid; /* 0: not started yet */

	/* What it has last read of its row. */
	int seen_serial;
	bool seen_due;

	int held_serial; /* it has all the locks of this serial that the session may rely on */
} KlusterHolder;

/* Reserves a place for a holder that is about to be started; false if there is none. */
extern bool kluster_order_holder(const KlusterLocker *locker);

/* Copies of all holders. */
extern List *kluster_holders(void);

/* Finds the holder for a transaction; false if there is none. */
extern bool kluster_find_holder(uint64 token, KlusterHolder *holder);

/* Is this process a holder? If so, it stands for the session `*session` of compute node `*comp_id`. */
extern bool kluster_session_of_holder(int pid, uint32 *comp_id, int *session);

/* Stores the state of a holder. False if its place was given up, or belongs to another process. */
extern bool kluster_store_holder(const KlusterHolder *holder);

/* Gives the place up, if it belongs to this process id (0: if the holder has not started). */
extern void kluster_remove_holder(uint64 token, int pid);

/* Requests shared memory and background workers; called once when the module is loaded. */
extern void kluster_holders_init(void);

#endif
