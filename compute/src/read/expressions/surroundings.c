/*
 * surroundings.c: goes back to the user and the settings of an outer query for a moment.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/guc_tables.h"

#include "base/compat.h"
#include "read/expressions/surroundings.h"

KlusterSurroundings
kluster_surroundings(void)
{
	KlusterSurroundings now = {.level = NewGUCNestLevel()};

	AtEOXact_GUC(true, now.level);
	GetUserIdAndSecContext(&now.user, &now.context);
	return now;
}

void
kluster_run_in(const KlusterSurroundings *surroundings, void (*work)(void *argument), void *argument)
{
	KlusterSurroundings now = kluster_surroundings();
	/* In any case, so that an error leaves a trace (expressions/attempt.c). */
	int level = NewGUCNestLevel();

	if (now.user == surroundings->user && now.context == surroundings->context &&
		now.level <= surroundings->level)
	{
		work(argument);
		AtEOXact_GUC(true, level);
		return;
	}
	SetUserIdAndSecContext(surroundings->user, surroundings->context | SECURITY_LOCAL_USERID_CHANGE);
	work(argument);
	/* What the query has set must not reach the function either. */
	AtEOXact_GUC(false, level);
	SetUserIdAndSecContext(now.user, now.context);
}
