/* lock_ahead.h: reads rows before their turn, so that one request locks many. Only for rows that would all be locked anyway. */
#ifndef KLUSTER_LOCK_AHEAD_H
#define KLUSTER_LOCK_AHEAD_H

#include "postgres.h"

#include "read/locking/candidates.h"

typedef struct KlusterRowQueue KlusterRowQueue;

/* What the consumer of the rows does with them. */
typedef struct KlusterLockStep
{
	int most_rows;
	/* Calls kluster_queue_candidate() for the locks of a row. */
	void (*want)(KlusterRowQueue *queue, TupleTableSlot *row, void *argument);
	/* Returns the row when its turn has come, another one in its place, or NULL to skip it. May be NULL. */
	TupleTableSlot *(*pass)(TupleTableSlot *row, void *argument);
	void *argument;
} KlusterLockStep;

/* Puts the step above a node that is always read to its end. Without `want` nothing is read ahead. */
extern void kluster_add_lock_step(PlanState *node, const KlusterLockStep *step);

extern KlusterFoundRow *
kluster_queue_candidate(KlusterRowQueue *queue, KlusterCandidates *candidates, ItemPointer ctid);

/* If the node only consists of scans without conditions, lets these lock ahead, before anything is computed for their rows. */
extern bool kluster_lock_in_scans(PlanState *node);

/* For such a scan. `read` is called with the node. */
extern TupleTableSlot *kluster_next_queued(KlusterRowQueue *queue, ExecProcNodeMtd read);

#endif
