/*
 * caught.h: continues after an error that PG_CATCH() has caught.
 */
#ifndef KLUSTER_CAUGHT_H
#define KLUSTER_CAUGHT_H

#include "postgres.h"

#include "miscadmin.h"

/*
 * Discards the error. `held`: InterruptHoldoffCount before PG_TRY().
 *
 * Every error sets this count to 0 (errfinish() in elog.c). But interrupts are held while a transaction ends. Without its
 * count, the rest of a commit could be cancelled. RESUME_INTERRUPTS() would then wrap the count around, and the session
 * could not be cancelled any more.
 */
static inline void
kluster_dismiss_error(uint32 held)
{
	FlushErrorState();
	InterruptHoldoffCount = held;
}

#endif
