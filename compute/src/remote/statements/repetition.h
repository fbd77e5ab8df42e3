/*
 * repetition.h: decides whether a failed statement can be sent again, and restores what it needs.
 */
#ifndef KLUSTER_REPETITION_H
#define KLUSTER_REPETITION_H

#include "remote/connections/state.h"

/*
 * Call it after a failed statement. Returns true if the statement can be sent again without losing earlier
 * work. There are two cases. Either it was the first one of a branch, or outside of branches, and the shard
 * had no writable primary but has one now. Or there was a deadlock, and the earlier inserts were repeated
 * (journal.h). `since` must be 0 at first.
 */
extern bool kluster_prepare_repetition(KlusterConnection *connection, bool first, TimestampTz *since);

/* Did the current statement fail with a deadlock, after nothing but inserts? */
extern bool kluster_may_repeat_inserts(KlusterConnection *connection);

/*
 * Call it when the current statement has failed with a deadlock, after which the shard has rolled back
 * everything. Returns true if the inserts were repeated and the statement can be sent again. Returns false
 * after other statements or another error. `since` must be 0 at first.
 */
extern bool kluster_repeat_inserts(KlusterConnection *connection, TimestampTz *since);

#endif
