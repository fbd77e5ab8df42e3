/*
 * journal.h: the last changes of a statement, as long as they can be taken back and sent again (write/keys/key_rivals.h).
 *
 * It begins with a change that has new values of a global key, behind a savepoint on each shard. Whatever else changes a branch ends it,
 * because a rollback to these savepoints would undo that too.
 */
#ifndef KLUSTER_JOURNAL_H
#define KLUSTER_JOURNAL_H

#include "postgres.h"

#include "write/sending/targets.h"

/* Call it once before any change is sent. Returns whether the journal has it. Sets its savepoint, if it needs one. */
extern bool kluster_record_change(KlusterChange *change);

extern bool kluster_has_journal(const EState *estate);

/* Undoes the recorded changes, but keeps the locks of their existing rows. Returns these KlusterChanges; NIL if there are none. */
extern const List *kluster_take_back_journal(const EState *estate);

/* From now on the recorded changes stay. That is needed as soon as a check has relied on them. */
extern void kluster_end_journal(void);

#endif
