/*
 * after_vacuum.h: what VACUUM and ANALYZE leave to do.
 *
 * VACUUM sets pg_class.reltuples, for which a table on a shard needs a sample. ANALYZE of a materialized view must reach the other compute nodes.
 */
#ifndef KLUSTER_AFTER_VACUUM_H
#define KLUSTER_AFTER_VACUUM_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Call it after the statement. For VACUUM it commits, as that does itself. */
extern void kluster_after_vacuum(const VacuumStmt *statement);

#endif
