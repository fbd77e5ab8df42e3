/*
 * advisory_holders.h: what the sessions with advisory locks tell the messenger.
 */
#ifndef KLUSTER_ADVISORY_HOLDERS_H
#define KLUSTER_ADVISORY_HOLDERS_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_advisory_holders_init(void);

/* This session has locks from this term of the lease; 0: it has none any more. */
extern void kluster_show_holder(uint64 term);

/* This session has locks without rows, because its compute node is alone. */
extern void kluster_show_unclaimed_locks(void);

/* There may be rows of locks that are released. */
extern void kluster_ask_for_sweep(void);

/* For the messenger. A request stands until a sweep that began after it is done. */
extern bool kluster_is_sweep_asked_for(void);
extern void kluster_note_sweep_begun(void);
extern void kluster_note_sweep_done(void);

/* For the messenger: the pids of the sessions that have locks without rows. */
extern List *kluster_unclaimed_holders(void);

/* For the messenger: the locks of these sessions have rows now. */
extern void kluster_note_published(List *pids);

/* For the member worker: have all locks rows, so that another compute node may grant some? If not, the messenger is woken. */
extern bool kluster_are_advisory_locks_published(void);

/* For the member worker: ends the sessions that have locks without rows. Returns true if there are none any more. */
extern bool kluster_end_unclaimed_holders(void);

extern bool kluster_has_advisory_holders(void);

/* For the messenger: ends the sessions with locks from a term that is over. */
extern void kluster_end_advisory_holders(void);

#endif
