/*
 * ddl_event.h: fires event triggers once in the cluster, on the compute node of the client.
 *
 * They fire before and after the statement is executed and logged, so DDL that they run gets its own entries in the log. PostgreSQL
 * fires none for a statement that it gets as a part of another one.
 */
#ifndef KLUSTER_DDL_EVENT_H
#define KLUSTER_DDL_EVENT_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "tcop/utility.h"

#include "definitions/log/ddl_work.h"

/* Refuses a trigger that would never fire for sharded tables. */
extern void kluster_check_event_trigger(const CreateEventTrigStmt *statement);

/* Does this extension execute the statement instead of PostgreSQL? */
extern bool kluster_fires_own_events(Node *statement);

/* Has the database event triggers, and can the statement fire some? */
extern bool kluster_has_events(Node *statement);

/* Tells the other compute nodes not to fire them. They do for entries of earlier versions, whose DDL is not in the log. */
extern void kluster_note_events(KlusterLogEntry *entry);

/* Must no trigger fire now? */
extern bool kluster_are_events_off(void);

/* Calls a function that runs DDL of the extension itself. */
extern void kluster_without_events(void (*define)(void));

/* The context in which PostgreSQL executes the statement without firing triggers. */
extern ProcessUtilityContext kluster_silent_context(Node *statement, ProcessUtilityContext context);

/* Fires the triggers before and after `execute`, which returns the table or index that it has defined, or InvalidOid. */
extern void kluster_with_events(Node *statement, Oid (*execute)(const void *argument), const void *argument);

#endif
