/*
 * contention.c: repeats statements on the metadata server after conflicts or a failover.
 */
#include "postgres.h"

#include "common/pg_prng.h"
#include "miscadmin.h"
#include "utils/timestamp.h"

#include "base/caught.h"
#include "base/ddl_settings.h"
#include "base/settings.h"
#include "remote/statements/contention.h"

/*
 * In µs; maximum pause before the second attempt and later ones. The pause is random, so that two conflicting
 * transactions do not conflict again.
 */
#define PAUSE_MICROSECONDS 20000L
#define LONGEST_PAUSE_MICROSECONDS 500000L

/*
 * Returns until when the work may be repeated after this error; 0: never. Lost connections have the same
 * timeout as those to a shard.
 */
static TimestampTz
patience(int sqlstate, TimestampTz begun)
{
	if (sqlstate == ERRCODE_T_R_DEADLOCK_DETECTED || sqlstate == ERRCODE_LOCK_NOT_AVAILABLE)
		return TimestampTzPlusMilliseconds(begun, kluster_ddl_lock_timeout * 1000L);
	if (sqlstate == ERRCODE_READ_ONLY_SQL_TRANSACTION ||
		ERRCODE_TO_CATEGORY(sqlstate) == ERRCODE_CONNECTION_EXCEPTION)
		return TimestampTzPlusMilliseconds(begun, kluster_failover_timeout * 1000L);
	return 0;
}

/* One attempt; false if it failed with a temporary error and there is time for another one. */
static bool
attempt_once(void (*attempt)(void *argument), void *argument, TimestampTz begun)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;
	volatile bool done = true;

	PG_TRY();
	{
		attempt(argument);
	}
	PG_CATCH();
	{
		if (GetCurrentTimestamp() >= patience(geterrcode(), begun))
			PG_RE_THROW();
		MemoryContextSwitchTo(caller);
		kluster_dismiss_error(held);
		done = false;
	}
	PG_END_TRY();
	return done;
}

void
kluster_insist(void (*attempt)(void *argument), void *argument)
{
	TimestampTz begun = GetCurrentTimestamp();
	long longest = PAUSE_MICROSECONDS;

	while (!attempt_once(attempt, argument, begun))
	{
		pg_usleep((long) (pg_prng_double(&pg_global_prng_state) * longest));
		longest = Min(longest * 2, LONGEST_PAUSE_MICROSECONDS);
		CHECK_FOR_INTERRUPTS();
	}
}
