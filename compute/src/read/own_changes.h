/*
 * own_changes.h: which commands of this transaction have changed which tables on the shards.
 *
 * PostgreSQL shows a query only the changes of earlier commands. A shard shows all that it was sent. Mostly the two
 * agree, because changes wait (deferral.h) or rows are read first (read_ahead.h). Where a function or trigger has forced
 * the changes out, this record tells that a scan would see too much.
 */
#ifndef KLUSTER_OWN_CHANGES_H
#define KLUSTER_OWN_CHANGES_H

#include "postgres.h"

#include "nodes/execnodes.h"
#include "nodes/nodes.h"
#include "nodes/pg_list.h"

/* Records a change that was sent. */
extern void kluster_note_change(Oid relid, CommandId command);

/* Was the table changed by this command or a later one? */
extern bool kluster_is_changed_since(Oid relid, CommandId command);

/*
 * Must a query of this command read the tables outside of its transaction, to miss the changes that it must not see?
 * Raises an error if it would then miss others that it must see.
 */
extern bool kluster_must_read_outside(const List *relids, CommandId command);

/* Raises that error, unless kluster.allow_own_changes is on. */
extern void kluster_refuse_own_changes(Oid relid);

/* The branch on this shard was committed for DDL. */
extern void kluster_note_early_commit(uint32 shard);

/* Raises the same error if no connection can miss the changes any more, because of such a commit. */
extern void kluster_refuse_committed_changes(uint32 shard, const List *relids, CommandId command);

/* The end of the subtransaction with this nesting level. */
extern void kluster_end_changes_level(int level, bool is_commit);

/* The statement counts as running until its memory is released. */
extern void kluster_begin_changing(EState *estate);

/* Is a statement running that changes rows one by one? */
extern bool kluster_is_changing_rows(void);

/* All changes of the statement are made and checked. */
extern void kluster_finish_changing(EState *estate);

/* May a running statement still read rows? It tells its own changes from the former rows only as long as they are not committed. */
extern bool kluster_changes_need_branches(void);

/* Grows with each change of this session. */
extern uint64 kluster_noted_changes(void);

/* May this transaction have changed any table before that command? */
extern bool kluster_has_changes_before(CommandId command);

/* The same for one table. */
extern bool kluster_is_changed_before(Oid relid, CommandId command);

#endif
