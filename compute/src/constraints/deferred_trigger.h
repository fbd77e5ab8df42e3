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

#include "nodes/execnodes.h"

/* Call it before a statement changes the first row of the table. It can be called again. Returns false if it has none. */
extern bool kluster_take_deferrable_triggers(ResultRelInfo *target);

#endif
