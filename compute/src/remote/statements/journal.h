/*
 * journal.h: records the inserts of a transaction on a shard, to repeat them after a deadlock (repetition.h).
 */
#ifndef KLUSTER_JOURNAL_H
#define KLUSTER_JOURNAL_H

#include "remote/connections/state.h"

/* Call it before a statement uses the connection. */
extern void kluster_journal_access(KlusterConnection *connection, KlusterAccess access);

/* Records the statements that set a savepoint. */
extern void kluster_journal_savepoint(KlusterConnection *connection, const char *sql);

/* Records an INSERT of given rows that fails unless it stores all of them. */
extern void kluster_journal_insert(KlusterConnection *connection, const char *sql);

/*
 * Ends the journal, because the inserts can no longer be repeated: they were partially undone, or the
 * transaction has ended.
 */
extern void kluster_journal_close(KlusterConnection *connection);

#endif
