/*
 * assertion.c: ends a session whose state is impossible.
 */
#include "postgres.h"

#include "storage/ipc.h"

#include "base/assertion.h"

void
kluster_assertion_failed(const char *condition, const char *file, int line)
{
	/* A second FATAL would skip the rest of the session's cleanup, which releases its locks. */
	ereport(proc_exit_inprogress ? LOG : FATAL,
			(errcode(ERRCODE_INTERNAL_ERROR),
			 errmsg_internal("assertion of kluster failed at %s:%d: %s", file, line, condition),
			 errhint("Connect again. Please report this defect, with the statements of the transaction.")));
}
