/*
 * local_rows.h: refuses rows that only this compute node would have.
 *
 * The script of an extension runs on each compute node, and its tables are PostgreSQL's own. Later changes of their rows would reach
 * no other node and no backup. The same holds for the catalogs of large objects. kluster.local_ddl allows both.
 */
#ifndef KLUSTER_LOCAL_ROWS_H
#define KLUSTER_LOCAL_ROWS_H

#include "postgres.h"

#include "nodes/plannodes.h"

extern void kluster_refuse_local_query(const PlannedStmt *planned);

/* Returns the table of a COPY FROM, for the next function if there were rows. Dumps have an empty COPY for such tables. */
extern Oid kluster_refuse_local_utility(Node *statement);
extern void kluster_refuse_local_rows(Oid relid);

#endif
