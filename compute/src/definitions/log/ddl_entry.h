/*
 * ddl_entry.h: creates entries of the definitions log from statements.
 */
#ifndef KLUSTER_DDL_ENTRY_H
#define KLUSTER_DDL_ENTRY_H

#include "postgres.h"

#include "nodes/plannodes.h"

#include "definitions/log/ddl_work.h"

/*
 * Must other compute nodes execute the statement too? Not if it concerns only temporary objects or this
 * server.
 */
extern bool kluster_is_logged(Node *statement);

/*
 * Creates the log entry of a statement before its execution. Replaces passwords by their verifiers, also in
 * the statement itself.
 */
extern KlusterLogEntry kluster_read_entry(PlannedStmt *planned, const char *source);

/* See write_gate/write_gate.h. */
extern bool kluster_changes_write_gate(const Node *statement);

#endif
