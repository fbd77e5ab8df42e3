/*
 * deferred_key.h: keys that are DEFERRED, which means checked at the commit.
 *
 * reference_later.h keeps the values of deferred foreign keys.
 *
 * MySQL does not check deferrable primary keys and unique constraints. The written values are always checked after the
 * statement (conflict_check.h). If there are duplicates and the key is deferred, they are checked again before the commit.
 */
#ifndef KLUSTER_DEFERRED_KEY_H
#define KLUSTER_DEFERRED_KEY_H

#include "postgres.h"

#include "nodes/execnodes.h"
#include "nodes/parsenodes.h"

#include "constraints/key_check.h"
#include "constraints/written_keys.h"

/* Is a deferrable constraint deferred now? `initially`: unless SET CONSTRAINTS has said otherwise. */
extern bool kluster_is_deferred_now(Oid constraint, bool initially);

/* Leaves a check for the commit. It must be in the memory of the transaction, which is current. `estate` may be NULL. */
extern void kluster_put_off(KlusterKeyCheck *check, const EState *estate);

/*
 * PostgreSQL defers all queued triggers of a statement before it fires the others, and repeats this for those that actions have queued
 * meanwhile. So what is put off in such a round comes before all that the statements of its triggers put off.
 */
extern void kluster_enter_round(EState *estate);
extern void kluster_end_round(EState *estate);

/* Can something wait for the commit that comes before the deferred triggers of a new statement? */
extern bool kluster_may_have_put_off(void);

/* Before DDL: ends the deferred checks of foreign keys that hold already, so that only the others can be in its way. None is for temporary objects. */
extern void kluster_settle_foreign_keys(Node *statement, bool (*is_temporary)(Node *));

/* Raises PostgreSQL's error if a check or a trigger for changed rows of this table waits for the commit. */
extern void kluster_refuse_with_pending(Oid relid, const char *command);

/* The same for the table of ALTER TABLE or CREATE INDEX, and for that to which a dropped foreign key refers. */
extern void kluster_refuse_ddl_with_pending(const Node *statement);

/* Checks the values of a deferrable key after a statement. */
extern void kluster_check_written_key(const KlusterWrittenKey *written);

/* Checks the unique and exclusion constraints of a table now, because it is changed next. InvalidOid: all, because the rows are committed next. */
extern void kluster_check_deferred_keys(Oid relid);

/* Does a check of this constraint wait for the commit? */
extern bool kluster_has_pending_check(Oid constraint);

/* Does a trigger of the table wait for the commit? InvalidOid: of any table. */
extern bool kluster_has_pending_trigger(Oid relid);

/* Has this transaction dropped a constraint that was not checked yet? */
extern bool kluster_has_dropped_unchecked(void);

/* SET CONSTRAINTS. Call the first before PostgreSQL fires its own triggers, and the second afterwards. */
extern void kluster_set_timings(const ConstraintsSetStmt *statement);
extern void kluster_set_constraints(const ConstraintsSetStmt *statement);

/* Before the commit: checks all deferred constraints, and runs the deferred triggers. */
extern void kluster_check_deferred(void);

/* At the end of the transaction. */
extern void kluster_forget_deferred(void);

/* At the end of the subtransaction with this nesting level. */
extern void kluster_commit_deferred_level(int level);
extern void kluster_abort_deferred_level(int level);

#endif
