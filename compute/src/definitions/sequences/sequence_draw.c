/*
 * sequence_draw.c: decides how many values a compute node reserves (see sequence_draw.h).
 */
#include "postgres.h"

#include "miscadmin.h"
#include "port/atomics.h"
#include "storage/ipc.h"

#include "base/assertion.h"
#include "base/ddl_settings.h"
#include "base/shared_memory.h"
#include "definitions/sequences/sequence_block.h"
#include "definitions/sequences/sequence_draw.h"

#define HELD_VALUES 100

/* A call that waits for the lock of its sequence. The holder of the lock may serve it. */
typedef struct Call
{
	Oid database;
	Oid relid;
	int64 value;
	pg_atomic_uint64 state; /* only rises, so that no later call gets the value of a cancelled one */
} Call;

/* The state modulo STATES. */
enum
{
	IDLE,
	WAITING,
	BEING_SERVED,
	SERVED,
	STATES
};

typedef struct Waiter
{
	Call *call;
	uint64 state;
} Waiter;

static Call *calls = NULL;

void
kluster_sequence_draw_init(void)
{
	kluster_share_slots("kluster sequence calls", sizeof(Call), (void **) &calls);
}

/* Only calls that have begun before the reservation may get its values. */
static List *
find_waiters(Oid relid)
{
	List *waiters = NIL;

	for (int i = 0; i < MaxBackends; i++)
	{
		Waiter waiter = {&calls[i], pg_atomic_read_u64(&calls[i].state)};

		pg_read_barrier();
		if (waiter.state % STATES == WAITING && calls[i].database == MyDatabaseId && calls[i].relid == relid)
			waiters = lappend(waiters, memcpy(palloc(sizeof(Waiter)), &waiter, sizeof(Waiter)));
	}
	return waiters;
}

static void
serve(List *waiters, KlusterValues *values)
{
	ListCell *cell;

	foreach(cell, waiters)
	{
		Waiter *waiter = lfirst(cell);

		if (values->count <= 1 ||
			!pg_atomic_compare_exchange_u64(&waiter->call->state, &waiter->state, waiter->state + 1))
			continue;
		waiter->call->value = kluster_split_values(values, 1).last;
		(void) pg_atomic_fetch_add_u64(&waiter->call->state, 1);
	}
}

/* Returns whether the call was served. */
static bool
end_call(Call *call)
{
	for (;;)
	{
		uint64 state = pg_atomic_read_u64(&call->state);

		if (state % STATES == BEING_SERVED)
			pg_usleep(100);
		else if (pg_atomic_compare_exchange_u64(&call->state, &state, state - state % STATES + STATES))
			return state % STATES == SERVED;
	}
}

static void
cancel_call(int code, Datum call)
{
	(void) end_call((Call *) DatumGetPointer(call));
}

/* Locks the sequence. Returns true if one value is wanted, and another session has reserved it meanwhile. */
static bool
await_turn(const KlusterSequence *sequence, KlusterValues *values)
{
	Call *call = &calls[kluster_own_slot()];

	KLUSTER_ASSERT(pg_atomic_read_u64(&call->state) % STATES == IDLE);
	call->database = MyDatabaseId;
	call->relid = sequence->relid;
	PG_ENSURE_ERROR_CLEANUP(cancel_call, PointerGetDatum(call));
	{
		if (values->count == 1)
			(void) pg_atomic_fetch_add_u64(&call->state, WAITING);
		kluster_lock_sequence(sequence->relid);
	}
	PG_END_ENSURE_ERROR_CLEANUP(cancel_call, PointerGetDatum(call));
	if (!end_call(call))
		return false;
	values->last = call->value;
	return true;
}

static KlusterValues
reserve(const KlusterSequence *sequence, int64 bulk)
{
	KlusterBlock before = kluster_close_block(sequence->relid, true);
	KlusterBlock block = {MyDatabaseId, sequence->relid, sequence->file,
						  .is_chosen = kluster_sequence_block > 0};
	List *waiters = sequence->cache == 1 ? find_waiters(sequence->relid) : NIL;
	KlusterReservation reservation = {sequence, sequence->cache + list_length(waiters), bulk};
	KlusterValues own;

	if (block.is_chosen || (before.unrest == 0 && !kluster_is_leaving()))
	{
		reservation.keeping = block.is_chosen ? KLUSTER_KEEPS_BLOCK : KLUSTER_KEEPS_HELD;
		reservation.ahead = (block.is_chosen ? kluster_sequence_block : HELD_VALUES) - reservation.needed;
	}
	kluster_reserve(&reservation);
	KLUSTER_ASSERT(reservation.values.count > 0);
	block.unused = reservation.values;
	block.unrest = Max(before.unrest - 1, 0);
	if (reservation.has_met_others || (before.file == sequence->file && !sequence->cycles &&
									   before.unused.last != kluster_value_before(&block.unused)))
		block.unrest = KLUSTER_CALM_RESERVATIONS;
	block.keeping = reservation.keeping;
	block.used_at = reservation.sent_at;
	block.valid_until = reservation.sent_at + KLUSTER_HOLD_TIME;
	memcpy(block.key, sequence->key, sizeof(block.key));
	serve(waiters, &block.unused);
	own =
		kluster_split_values(&block.unused,
							 sequence->cache + (block.keeping == KLUSTER_KEEPS_NONE ? reservation.ahead : 0));
	kluster_keep_block(&block);
	return own;
}

KlusterValues
kluster_draw(const KlusterSequence *sequence, int64 bulk)
{
	KlusterValues values = {.count = sequence->cache + bulk, .increment = sequence->increment};

	if (kluster_take_from_block(sequence, &values))
		return values;
	if (!await_turn(sequence, &values) && !kluster_take_from_block(sequence, &values))
		values = reserve(sequence, bulk);
	kluster_unlock_sequence(sequence->relid);
	return values;
}
