/*
 * clock.h: the clock for durations.
 */
#ifndef KLUSTER_CLOCK_H
#define KLUSTER_CLOCK_H

#include "postgres.h"

#include <time.h>

#define KLUSTER_MILLISECOND INT64CONST(1000)
#define KLUSTER_SECOND INT64CONST(1000000)

/* In µs, and the same in all processes of this machine. It never goes back, and is never 0. */
static inline int64
kluster_clock(void)
{
	struct timespec now;

	/* Unlike CLOCK_MONOTONIC, it goes on while the machine is suspended. */
	(void) clock_gettime(CLOCK_BOOTTIME, &now);
	return now.tv_sec * KLUSTER_SECOND + now.tv_nsec / 1000 + 1;
}

/* In ms. The moment 0 means "never", which is long ago also on a machine that has just started. */
static inline long
kluster_age(int64 moment)
{
	return moment == 0 ? PG_INT32_MAX
					   : (long) Min((kluster_clock() - moment) / KLUSTER_MILLISECOND, PG_INT32_MAX);
}

#endif
