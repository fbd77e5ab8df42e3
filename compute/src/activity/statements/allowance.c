/*
 * allowance.c: the allowance as the time up to which its growth is already spent.
 */
#include "postgres.h"

#include "port/atomics.h"
#include "storage/shmem.h"

#include "activity/statements/allowance.h"
#include "base/shared_memory.h"

/* In µs. A unit of work takes a few tenths of a millisecond, so this rate is below 1 % of one core. */
#define UNIT INT64CONST(50000)
#define LIMIT (4000 * UNIT)

/* Work is paid afterwards. Without a debt, the most urgent work would be allowed again at once. */
#define MOST_DEBT (200 * UNIT)

static pg_atomic_uint64 *spent_until = NULL;

static void
begin(void)
{
	bool found;

	spent_until = ShmemInitStruct("kluster allowance", sizeof(*spent_until), &found);
	if (!found)
		pg_atomic_init_u64(spent_until, 0);
}

void
kluster_allowance_init(void)
{
	kluster_share(sizeof(*spent_until), NULL, begin);
}

static int64
allowance_at(TimestampTz now)
{
	int64 allowance = now - (int64) pg_atomic_read_u64(spent_until);

	/* Far below zero it is only after the clock was set back. */
	return allowance < -LIMIT ? LIMIT : Min(allowance, LIMIT);
}

bool
kluster_is_allowed(KlusterUrgency urgency, TimestampTz now)
{
	return allowance_at(now) > LIMIT / 4 * urgency;
}

/* Of two sessions at the same moment only one may pay, which does no harm. */
void
kluster_spend_allowance(int units, TimestampTz now)
{
	if (units > 0)
		pg_atomic_write_u64(spent_until, now - Max(allowance_at(now) - units * UNIT, -MOST_DEBT));
}
