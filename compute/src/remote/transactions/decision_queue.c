/*
 * decision_queue.c: the decisions that wait for a write, in shared memory.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "pgstat.h"
#include "storage/latch.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "utils/timestamp.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "base/shared_memory.h"
#include "remote/transactions/decision_queue.h"

#define TRANCHE "kluster decisions"

/* Further sessions write alone. */
#define PLACES 64

/* In bytes; a transaction with a longer list of shards is written alone. */
#define SHARDS_ROOM 96

/* In ms; a writer that needs longer may be stopped, so nobody waits for it. Far less than the manager gives a prepared transaction. */
#define PATIENCE_MILLISECONDS 100

typedef enum State
{
	STATE_FREE,
	STATE_WAITING,
	STATE_TAKEN, /* a writer has the row */
	STATE_WRITTEN,
	STATE_UNKNOWN
} State;

typedef struct Place
{
	State state;
	uint64 write; /* the number of the write that has taken it */
	TimestampTz taken_at;
	Latch *latch;
	KlusterGlobalTransaction transaction;
	char shards[SHARDS_ROOM];
} Place;

typedef struct Queue
{
	uint64 writes;
	TimestampTz writing_since; /* of the last write; 0: it has ended */
	Place places[PLACES];
} Queue;

static Queue *queue = NULL;
static LWLock *lock = NULL;

static void
begin(void)
{
	bool found;

	queue = ShmemInitStruct(TRANCHE, sizeof(Queue), &found);
	lock = &GetNamedLWLockTranche(TRANCHE)->lock;
	if (!found)
		memset(queue, 0, sizeof(Queue));
}

void
kluster_decision_queue_init(void)
{
	kluster_share(sizeof(Queue), TRANCHE, begin);
}

/* Also if the clock was set back. */
static bool
is_long_ago(TimestampTz moment)
{
	TimestampTz now = GetCurrentTimestamp();

	return now < moment || TimestampDifferenceExceeds(moment, now, PATIENCE_MILLISECONDS);
}

static Place *
find_place(State state)
{
	for (Place *place = queue->places; place < queue->places + PLACES; place++)
		if (place->state == state)
			return place;
	return NULL;
}

/* Returns true, with the lock, if this session has to write. Otherwise `*is_written` has the outcome. The place is free in both cases. */
static bool
await_turn(Place *place, bool *is_written)
{
	bool has_turn;

	for (;;)
	{
		has_turn = place->state == STATE_WAITING && is_long_ago(queue->writing_since);
		*is_written = place->state == STATE_WRITTEN;
		if (has_turn || *is_written || place->state == STATE_UNKNOWN ||
			(place->state == STATE_TAKEN && is_long_ago(place->taken_at)))
			break;
		LWLockRelease(lock);
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, PATIENCE_MILLISECONDS,
						 PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
		LWLockAcquire(lock, LW_EXCLUSIVE);
	}
	place->state = STATE_FREE;
	if (!has_turn)
		LWLockRelease(lock);
	return has_turn;
}

/* Copies the waiting rows, and releases the lock. Returns their number. */
static int
begin_write(Place *taken, uint64 *write)
{
	int count = 0;

	*write = ++queue->writes;
	queue->writing_since = GetCurrentTimestamp();
	for (Place *place; (place = find_place(STATE_WAITING)) != NULL;)
	{
		place->state = STATE_TAKEN;
		place->write = *write;
		place->taken_at = queue->writing_since;
		taken[count++] = *place;
	}
	LWLockRelease(lock);
	return count;
}

static void
end_write(uint64 write, bool is_written)
{
	Latch *latches[PLACES];
	int count = 0;
	Place *next;

	LWLockAcquire(lock, LW_EXCLUSIVE);
	next = queue->writes == write ? find_place(STATE_WAITING) : NULL;
	if (queue->writes == write)
		queue->writing_since = 0;
	for (Place *place = queue->places; place < queue->places + PLACES; place++)
	{
		if (place->state != STATE_TAKEN || place->write != write)
			continue;
		place->state = is_written ? STATE_WRITTEN : STATE_UNKNOWN;
		latches[count++] = place->latch;
	}
	if (next != NULL)
		latches[count++] = next->latch;
	LWLockRelease(lock);
	for (int i = 0; i < count; i++)
		SetLatch(latches[i]);
}

static List *
rows_of(const KlusterLogRow *own, const Place *taken, int count)
{
	List *rows = list_make1(unconstify(KlusterLogRow *, own));

	for (int i = 0; i < count; i++)
	{
		KlusterLogRow *row = palloc(sizeof(KlusterLogRow));

		*row = (KlusterLogRow){taken[i].transaction, taken[i].shards};
		rows = lappend(rows, row);
	}
	return rows;
}

bool
kluster_write_in_group(const KlusterLogRow *row, bool (*write)(const List *rows, void *argument),
					   void *argument)
{
	Place taken[PLACES];
	Place *place;
	volatile bool is_committed = false;
	bool is_written;
	uint64 number;
	int count;

	KLUSTER_ASSERT(!INTERRUPTS_CAN_BE_PROCESSED());
	LWLockAcquire(lock, LW_EXCLUSIVE);
	place = strlen(row->shards) < SHARDS_ROOM ? find_place(STATE_FREE) : NULL;
	if (place != NULL)
	{
		*place = (Place){.state = STATE_WAITING, .latch = MyLatch, .transaction = row->transaction};
		strlcpy(place->shards, row->shards, SHARDS_ROOM);
		if (!await_turn(place, &is_written))
			return is_written;
	}
	count = begin_write(taken, &number);
	PG_TRY();
	{
		is_committed = write(rows_of(row, taken, count), argument);
	}
	PG_FINALLY();
	{
		end_write(number, is_committed);
	}
	PG_END_TRY();
	return is_committed;
}
