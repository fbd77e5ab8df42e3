/*
 * key_rivals.c: lets a statement wait for others who write its values of global keys.
 */
#include "postgres.h"

#include "access/xact.h"
#include "common/pg_prng.h"
#include "miscadmin.h"

#include "base/clock.h"
#include "constraints/deferred_key.h"
#include "constraints/written_keys.h"
#include "write/keys/key_rivals.h"
#include "write/sending/journal.h"

/* After so many, the rows stay while their session waits. */
#define MOST_ATTEMPTS 20

#define LONGEST_PAUSE (200 * KLUSTER_MILLISECOND)

/* Both of two sessions can give way, and must not come back together. `needed`: the time of the last attempt. */
static void
pause_at_random(int64 needed, int attempt)
{
	pg_usleep((long) pg_prng_uint64_range(&pg_global_prng_state, 0, Min(needed * attempt, LONGEST_PAUSE)));
	CHECK_FOR_INTERRUPTS();
}

/* A mere lock of a duplicate is no reason to wait. */
static bool
meets_writer(const List *keys, bool is_complete)
{
	bool has_met_lock = kluster_probe_written_keys(keys);
	const ListCell *cell;

	foreach(cell, is_complete ? keys : NIL)
	{
		const KlusterWrittenKey *written = lfirst(cell);

		if (kluster_searches_others(written->check) &&
			!(written->key->deferrable &&
			  kluster_is_deferred_now(written->key->constraint, written->key->deferred)))
			kluster_refuse_settled_conflicts(written->check);
	}
	return has_met_lock;
}

void
kluster_probe_in_turn(const EState *estate, const List *keys, bool is_complete)
{
	int64 begun = kluster_clock();

	/* Above READ COMMITTED a probe also meets the locks of its own transaction, which do not go away. */
	int most = IsolationUsesXactSnapshot() ? 1 : MOST_ATTEMPTS;

	for (int attempt = 1; meets_writer(keys, is_complete) && attempt <= most; attempt++)
	{
		const List *changes = kluster_take_back_journal(estate);
		const ListCell *cell;

		if (changes == NIL)
			break;
		pause_at_random(kluster_clock() - begun, attempt);
		if (kluster_probe_written_keys(keys))
			kluster_await_key_writers(keys);
		begun = kluster_clock();
		foreach(cell, changes)
			kluster_replay_change(lfirst(cell));
	}
	kluster_end_journal();
}
