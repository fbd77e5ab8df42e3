/*
 * ddl_applied.h: applies entries of the definitions log, and records which entries this database has.
 */
#ifndef KLUSTER_DDL_APPLIED_H
#define KLUSTER_DDL_APPLIED_H

#include "postgres.h"

#include "definitions/log/ddl_store.h"

/* Allows only one transaction of this database to append to the log or to apply an entry, until its end. */
extern void kluster_lock_applying(Oid database);

/* The last entry that this database has applied. */
extern uint64 kluster_applied(void);

/* Stores the last entry in this transaction. */
extern void kluster_store_applied(uint64 id);

/* The same for the whole compute node; stored in database postgres. */
extern uint64 kluster_node_applied(void);
extern void kluster_store_node_applied(uint64 id);

/*
 * Has this compute node searched the log for roles of earlier versions, whose creators must become their
 * administrators (role_adoption.h)?
 */
extern bool kluster_has_adopted_roles(void);
extern void kluster_store_adopted_roles(void);

/* The entry of the snapshot with which this compute node has begun; 0: none. Stored in database postgres. */
extern uint64 kluster_begun_snapshot(void);
extern void kluster_store_begun_snapshot(uint64 id);

/* The same for the compaction (ddl_compaction.h) whose first entry this compute node has reached. */
extern uint64 kluster_begun_compaction(void);
extern void kluster_store_begun_compaction(uint64 compaction);

/* The last content of a materialized view (views/view_rows.h) that was gone when this node came to load it; 0: none. */
extern int64 kluster_missed_content(Oid view);
extern void kluster_store_missed_content(Oid view, int64 content);

/* Records that an administrator has changed the definitions of this compute node alone. */
extern void kluster_store_local_change(void);

/* Is an entry of a snapshot being applied? */
extern bool kluster_loads_snapshot(void);

/* Token and shard of the entry that is being applied; 0 otherwise. */
extern uint64 kluster_replay_token(void);
extern uint32 kluster_replay_shard(void);

/* Is an entry being applied? */
extern bool kluster_replaying(void);

/* The entry only restarts a sequence, as setval() does. It runs without the role of its author, so it must fire no event trigger. */
extern bool kluster_replays_restart(void);

/*
 * Applies entries (KlusterLoggedEntry) in one transaction. `is_continued`: the next entry was made by the same one as these.
 * `is_last_resort`: they have failed before; see replay/domain_checks.h and replay/folded_calls.h.
 */
extern void kluster_apply(const List *entries, bool is_continued, bool is_last_resort);

/* Applies an entry in the current transaction, and records nothing. */
extern void kluster_apply_on_trial(const KlusterLoggedEntry *entry);

#endif
