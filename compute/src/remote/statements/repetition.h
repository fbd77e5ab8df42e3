/*
 * repetition.h: decides whether a failed statement can be sent again, and restores what it needs.
 */
#ifndef KLUSTER_REPETITION_H
#define KLUSTER_REPETITION_H

#include "remote/connections/state.h"

/*
 * Call it after a failed statement. Returns true if it can be sent again without losing earlier work: it was the first one of a branch, or outside of branches, and
 * the shard had no writable primary but has one now, or has ended it for a deadlock. `since` must be 0 at first.
 */
extern bool kluster_prepare_repetition(KlusterConnection *connection, bool first, TimestampTz *since);

#endif
