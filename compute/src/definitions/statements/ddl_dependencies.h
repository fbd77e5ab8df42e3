/*
 * ddl_dependencies.h: keeps an object from being dropped or renamed while an open transaction has defined something that needs it.
 *
 * PostgreSQL has no such lock for most objects. It would leave a broken dependency; here the entry of the log could never be
 * applied.
 */
#ifndef KLUSTER_DDL_DEPENDENCIES_H
#define KLUSTER_DDL_DEPENDENCIES_H

#include "postgres.h"

#include "nodes/nodes.h"

#include "definitions/log/ddl_work.h"

/* Before the outermost statement: locks the objects that it takes away from others, where PostgreSQL does not. */
extern void kluster_begin_dependencies(Node *statement);

/* Records an object that the statement has created or changed. */
extern void kluster_note_dependent(Oid class, Oid object, int column);

/* Other compute nodes also compute a default that the statement creates and drops again. */
extern void kluster_check_dropped_default(Oid object);

/*
 * After the statement: locks what these objects need. Raises 40001 if another transaction has taken it away.
 * Completes the entry, or takes its text away if IF NOT EXISTS has skipped the statement.
 */
extern void kluster_lock_dependencies(const Node *statement, KlusterLogEntry *entry);

/* After an error. */
extern void kluster_forget_dependents(void);

#endif
