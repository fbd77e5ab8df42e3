/*
 * fault.c: kills or pauses this backend for tests.
 */
#include "postgres.h"

#include <signal.h>
#include <unistd.h>

#include "miscadmin.h"

#include "base/assertion.h"
#include "base/clock.h"
#include "base/fault.h"

#define PAUSE_MICROSECONDS 4000000L

char *kluster_fault_point = NULL;

void
kluster_fault(const char *place)
{
	Size length = strlen(place);

	if (kluster_fault_point == NULL || strncmp(kluster_fault_point, place, length) != 0)
		return;
	KLUSTER_ASSERT(strcmp(kluster_fault_point + length, ":assertion") != 0);
	if (kluster_fault_point[length] == '\0')
		kill(MyProcPid, SIGKILL);
	else if (strcmp(kluster_fault_point + length, ":pause") == 0)
	{
		elog(LOG, "paused at %s", place);
		/* Each signal ends a sleep, such as that of a resting connection (rest.c). */
		for (int64 until = kluster_clock() + PAUSE_MICROSECONDS; kluster_clock() < until;)
			pg_usleep(10 * KLUSTER_MILLISECOND);
	}
}
