/*
 * after_trigger.h: PostgreSQL's queue of AFTER triggers, for sharded tables.
 *
 * Each statement has its own copy of the triggers of a table. Only such copies are changed.
 */
#ifndef KLUSTER_AFTER_TRIGGER_H
#define KLUSTER_AFTER_TRIGGER_H

#include "postgres.h"

#include "nodes/execnodes.h"

/*
 * Lets the AFTER triggers for rows pass through the extension, which defers them (deferred_trigger.h) and restores the tableoid of
 * their rows. Call it before the statement changes the first row of the table. It can be called again.
 */
extern void kluster_take_after_triggers(EState *estate, ResultRelInfo *target);

/* The same for the BEFORE triggers that a part has got from its table (whole_names.h). They may change the distribution column then. */
extern void kluster_take_before_triggers(EState *estate, ResultRelInfo *target);

/* The first one for the temporary tables of a started statement, if their deferred triggers would otherwise overtake others. */
extern void kluster_take_local_triggers(EState *estate);

/*
 * Triggers fire in the order of their names, and some come before those that PostgreSQL has for foreign keys. Returns these, or NULL.
 * From now on only the next function queues them.
 */
extern TriggerDesc *kluster_take_early_triggers(ResultRelInfo *target);

/* `before`: NULL for an INSERT; `after`: NULL for a DELETE. */
extern void kluster_queue_early_triggers(TriggerDesc *early, ModifyTableState *owner, ResultRelInfo *target,
										 HeapTuple before, TupleTableSlot *after);

/* A target for which each ExecASTruncateTriggers() queues a call of `step`. A statement can have one. */
extern ResultRelInfo *kluster_make_carrier(EState *estate, void (*step)(void *), void *argument);

/* For a table that a statement changes: refuses row triggers that would misread their transition tables. */
extern void kluster_check_transition_layouts(const ModifyTableState *state, const ResultRelInfo *target);

#endif
