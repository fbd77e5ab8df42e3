/*
 * whole_table.h: keeps utility statements from separating a distributed table and its parts.
 */
#ifndef KLUSTER_WHOLE_TABLE_H
#define KLUSTER_WHOLE_TABLE_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "nodes/plannodes.h"
#include "nodes/primnodes.h"

/* For DDL: removes ONLY from the name of a distributed table. `adds_key`: the statement would be wrong otherwise. */
extern void kluster_name_whole_table(Oid relid, RangeVar *name, bool adds_key);

/* The same for TRUNCATE and LOCK. Returns a changed copy, or the statement itself. */
extern PlannedStmt *kluster_with_whole_tables(PlannedStmt *planned);

/*
 * Call it before ALTER INDEX. Scripts for partitioned tables create an index ON ONLY the table, and attach one for each partition.
 * This index replaces the one that the part has got already.
 */
extern void kluster_make_way_for_index(Oid parent, const AlterTableCmd *command);

/* Refuses a statement on a part that would get around the schema, the owner, the privileges or the policies of its table. */
extern void kluster_check_named_parts(Node *statement);

/* Before the owner defines an index: on a part, a generated index gives up its name, which scripts with ON ONLY expect to be free. */
extern void kluster_free_index_name(Oid relid, const char *name);

/* Call it when a statement trigger has replaced a trigger. PostgreSQL leaves the copies of a row trigger in the partitions. */
extern void kluster_drop_trigger_of_parts(Oid relid, const char *name);

/* Call it after ATTACH PARTITION. The partition becomes a part if pg_dump has written the statement for one. */
extern void
kluster_take_dumped_part(Oid table, Oid partition, const PlannedStmt *planned, const char *source);

#endif
