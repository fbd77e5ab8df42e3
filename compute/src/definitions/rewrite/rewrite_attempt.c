/*
 * rewrite_attempt.c: parts of a rewrite that may fail without ending the statement.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/resowner.h"
#include "utils/timestamp.h"
#include "utils/wait_event.h"

#include "base/caught.h"
#include "base/settings.h"
#include "definitions/rewrite/rewrite_attempt.h"

#define RETRY_MILLISECONDS 100

ErrorData *
kluster_try(KlusterAttempt attempt, void *argument)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	ErrorData *volatile error = NULL;

	BeginInternalSubTransaction(NULL);
	MemoryContextSwitchTo(caller);
	PG_TRY();
	{
		attempt(argument);
		ReleaseCurrentSubTransaction();
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(caller);
		error = CopyErrorData();
		kluster_dismiss_error(held);
		RollbackAndReleaseCurrentSubTransaction();
	}
	PG_END_TRY();
	MemoryContextSwitchTo(caller);
	CurrentResourceOwner = owner;
	return error;
}

/* A former primary is read-only until this compute node learns of the new one. */
static bool
is_failover(const ErrorData *error)
{
	return ERRCODE_TO_CATEGORY(error->sqlerrcode) == ERRCODE_CONNECTION_EXCEPTION ||
		   error->sqlerrcode == ERRCODE_READ_ONLY_SQL_TRANSACTION;
}

ErrorData *
kluster_try_through_failover(KlusterAttempt attempt, void *argument)
{
	ErrorData *error = kluster_try(attempt, argument);
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), kluster_failover_timeout * 1000L);

	while (error != NULL && is_failover(error) && GetCurrentTimestamp() < until)
	{
		kluster_pause(RETRY_MILLISECONDS);
		error = kluster_try(attempt, argument);
	}
	return error;
}

void
kluster_pause(long milliseconds)
{
	(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, milliseconds,
					 PG_WAIT_EXTENSION);
	ResetLatch(MyLatch);
	CHECK_FOR_INTERRUPTS();
}
