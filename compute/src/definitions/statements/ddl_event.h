/*
 * ddl_event.h: event triggers of the statements that this extension executes instead of PostgreSQL.
 *
 * They fire on the compute node of the client only. DDL that they run gets its own entries in the log.
 */
#ifndef KLUSTER_DDL_EVENT_H
#define KLUSTER_DDL_EVENT_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Refuses a trigger that would never fire for sharded tables. */
extern void kluster_check_event_trigger(const CreateEventTrigStmt *statement);

/* Is it one of these statements? PostgreSQL fires the triggers of all others. */
extern bool kluster_fires_own_events(Node *statement);

/* Fires the triggers before and after `execute`, which returns the table or index that it has defined, or InvalidOid. */
extern void kluster_with_events(Node *statement, Oid (*execute)(const void *argument), const void *argument);

#endif
