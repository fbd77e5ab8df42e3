/*
 * dumped_index.h: the statements of a dump for the indexes and keys of parts.
 *
 * A dump defines an index for ONLY the table, defines one for each partition, and attaches these. The first statement covers the
 * parts, because nothing tells whether the others will follow. So they may find their work done.
 */
#ifndef KLUSTER_DUMPED_INDEX_H
#define KLUSTER_DUMPED_INDEX_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Both return true if nothing is left to do. `relid`: what the statement names; the user owns it. */
extern bool kluster_has_dumped_index(Oid relid, const IndexStmt *statement);
extern bool kluster_take_dumped_command(Oid relid, const AlterTableCmd *command);

#endif
