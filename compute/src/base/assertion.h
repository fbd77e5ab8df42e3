/*
 * assertion.h: checks of states that the code relies on.
 *
 * PostgreSQL's Assert() does nothing in the packaged servers, which both users and tests run. These checks are in every
 * build, so their conditions must be cheap.
 *
 * A failure ends the session. An error would not do: it can be caught, and it must not be raised after a commit is decided.
 * The end of a session is safe at any time, because the shards roll back and the manager ends what is prepared.
 */
#ifndef KLUSTER_ASSERTION_H
#define KLUSTER_ASSERTION_H

#include "postgres.h"

#define KLUSTER_ASSERT(condition) \
	(likely(condition) ? (void) 0 : kluster_assertion_failed(#condition, __FILE__, __LINE__))

/* Returns only if the session is already ending. */
extern void kluster_assertion_failed(const char *condition, const char *file, int line);

#endif
