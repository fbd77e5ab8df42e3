/*
 * decision_queue.c: the decisions that wait for a write, in shared memory.
 */
#include "postgres.h"

#include "lib/ilist.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/latch.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"

#include "base/assertion.h"
#include "base/clock.h"
#include "base/shared_memory.h"
#include "remote/transactions/decision_queue.h"

#define TRANCHE "kluster decisions"

/* In bytes; a session with a longer list of shards writes by itself. */
#define SHARDS_ROOM 400

/* In ms; a writer that needs longer may be stopped. Far less than the manager gives a prepared transaction. */
#define PATIENCE_MILLISECONDS 3000

typedef struct Place
{
	dlist_node node;
	bool is_listed;
	bool is_written;
	Latch *latch;
	KlusterGlobalTransaction transaction;
	char shards[SHARDS_ROOM];
} Place;

typedef struct Queue
{
	Latch *volatile writer; /* NULL: it is not ready */
	dlist_head waiting;
	dlist_head taken;
} Queue;

static Queue *queue = NULL;
static Place *places = NULL;
static LWLock *lock = NULL;

static void
begin(void)
{
	bool found;

	queue = ShmemInitStruct(TRANCHE, sizeof(Queue), &found);
	lock = &GetNamedLWLockTranche(TRANCHE)->lock;
	if (found)
		return;
	queue->writer = NULL;
	dlist_init(&queue->waiting);
	dlist_init(&queue->taken);
}

void
kluster_decision_queue_init(void)
{
	kluster_share(sizeof(Queue), TRANCHE, begin);
	kluster_share_slots("kluster waiting decisions", sizeof(Place), (void **) &places);
}

bool
kluster_has_decision_writer(void)
{
	return queue->writer != NULL;
}

static void
leave_queue(Place *place, bool is_written)
{
	dlist_delete(&place->node);
	place->is_listed = false;
	place->is_written = is_written;
}

static bool
await_answer(Place *place)
{
	int64 begun = kluster_clock();
	bool is_listed = true;

	while (is_listed)
	{
		long left = PATIENCE_MILLISECONDS - kluster_age(begun);

		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, Max(left, 0),
						 PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
		LWLockAcquire(lock, LW_EXCLUSIVE);
		if (place->is_listed && left <= 0)
		{
			leave_queue(place, false);
			queue->writer = NULL;
		}
		is_listed = place->is_listed;
		LWLockRelease(lock);
	}
	return place->is_written;
}

bool
kluster_hand_over_decision(const KlusterLogRow *row)
{
	Place *place = &places[kluster_own_slot()];
	Latch *writer;

	KLUSTER_ASSERT(!INTERRUPTS_CAN_BE_PROCESSED() && !place->is_listed);
	if (strlcpy(place->shards, row->shards, SHARDS_ROOM) >= SHARDS_ROOM)
		return false;
	place->transaction = row->transaction;
	place->latch = MyLatch;
	LWLockAcquire(lock, LW_EXCLUSIVE);
	writer = queue->writer;
	place->is_listed = writer != NULL;
	if (writer != NULL)
		dlist_push_tail(&queue->waiting, &place->node);
	LWLockRelease(lock);
	if (writer == NULL)
		return false;
	SetLatch(writer);
	return await_answer(place);
}

/* Each session is woken without the lock, which it needs first. */
static void
answer_all(dlist_head *list, bool are_written)
{
	for (;;)
	{
		Latch *latch = NULL;

		LWLockAcquire(lock, LW_EXCLUSIVE);
		if (!dlist_is_empty(list))
		{
			Place *place = dlist_head_element(Place, node, list);

			latch = place->latch;
			leave_queue(place, are_written);
		}
		LWLockRelease(lock);
		if (latch == NULL)
			return;
		SetLatch(latch);
	}
}

void
kluster_offer_writing(bool is_ready)
{
	queue->writer = is_ready ? MyLatch : NULL;
	if (is_ready)
		return;
	answer_all(&queue->taken, false);
	answer_all(&queue->waiting, false);
}

List *
kluster_take_decisions(void)
{
	List *rows = NIL;

	LWLockAcquire(lock, LW_EXCLUSIVE);
	KLUSTER_ASSERT(dlist_is_empty(&queue->taken));
	while (!dlist_is_empty(&queue->waiting))
	{
		Place *place = dlist_head_element(Place, node, &queue->waiting);
		KlusterLogRow *row = palloc(sizeof(KlusterLogRow));

		*row = (KlusterLogRow){place->transaction, pstrdup(place->shards)};
		rows = lappend(rows, row);
		dlist_delete(&place->node);
		dlist_push_tail(&queue->taken, &place->node);
	}
	LWLockRelease(lock);
	return rows;
}

void
kluster_answer_decisions(bool are_written)
{
	answer_all(&queue->taken, are_written);
}
