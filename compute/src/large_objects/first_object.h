/*
 * first_object.h: foresees the first large object of a database.
 *
 * Its tables cannot be created within DDL, and not always within a statement that changes rows. So they are created before.
 */
#ifndef KLUSTER_FIRST_OBJECT_H
#define KLUSTER_FIRST_OBJECT_H

#include "postgres.h"

#include "nodes/plannodes.h"

extern void kluster_provide_for_definition(Node *statement, const char *source);

/* The first is for the functions of a query that is planned, the second for the start of the next query. */
extern void kluster_note_planned_call(Oid function);
extern void kluster_provide_for_query(const PlannedStmt *planned);

#endif
