/*
 * notes.h: the locks of LOCK TABLE and TRUNCATE on a compute node that is alone. They cost no round trip. If another node
 * joins, the member worker publishes them, because their sessions may be idle.
 */
#ifndef KLUSTER_NOTES_H
#define KLUSTER_NOTES_H

#include "postgres.h"

#include "cluster/locks/lockers.h"

/* Adds or replaces the note of a transaction. False if there is no room, so that it has to publish its locks itself. */
extern bool kluster_note_locker(const KlusterLocker *locker);

/* Returns whether the member worker has published it. */
extern bool kluster_remove_note(uint64 token);

extern void kluster_publish_notes(void);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_notes_init(void);

#endif
