/*
 * folded_calls.h: keeps users' functions from stopping the log.
 *
 * While PostgreSQL checks a definition, it computes the calls with constant arguments, and the checks of domains for constants.
 * It stores none of the results. A function may depend on its session or on rows, and so fail when the entry is applied.
 * Then its result is NULL, or as a last resort any value.
 */
#ifndef KLUSTER_FOLDED_CALLS_H
#define KLUSTER_FOLDED_CALLS_H

#include "postgres.h"

#include "fmgr.h"

/* For the time in which an entry is applied. */
extern void kluster_tolerate_failing_calls(bool tolerates, bool is_last_resort);

/* For PostgreSQL's hooks around functions. */
extern void kluster_note_coming_call(Oid function);
extern bool kluster_is_guarded(Oid function);
extern void kluster_guard_call(FmgrHookEventType event, FmgrInfo *function);

#endif
