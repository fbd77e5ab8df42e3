/*
 * deferred_trigger.h: constraint triggers that are DEFERRABLE.
 *
 * PostgreSQL keeps the rows of a foreign table only until the end of the statement, so it cannot defer their triggers. It
 * is told that these triggers are immediate, and calls a function of the extension in their place. If the trigger is
 * deferred, this function keeps the rows with the checks of deferred keys (deferred_key.h).
 */
#ifndef KLUSTER_DEFERRED_TRIGGER_H
#define KLUSTER_DEFERRED_TRIGGER_H

#include "postgres.h"

#include "commands/trigger.h"
#include "nodes/execnodes.h"

/* For the call of a deferrable trigger at the end of its statement: keeps it for later if it is deferred now. */
extern bool kluster_defers_trigger(const TriggerData *data, const EState *estate);

/*
 * PostgreSQL's own deferred triggers run before those that are kept here. These refuse a statement that has left it one, because
 * kluster_take_local_triggers() could not take it.
 */
extern void kluster_keep_trigger_order(const EState *estate);
extern void kluster_keep_trigger_order_of_copy(const CopyStmt *copy);

#endif
