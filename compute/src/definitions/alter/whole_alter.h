/*
 * whole_alter.h: the commands of ALTER TABLE that PostgreSQL refuses for a partitioned table, or leaves half done, for a distributed one.
 */
#ifndef KLUSTER_WHOLE_ALTER_H
#define KLUSTER_WHOLE_ALTER_H

#include "nodes/parsenodes.h"
#include "utils/relcache.h"

/* Takes NO INHERIT from a new constraint, which the parts must inherit. No other table can. */
extern void kluster_let_parts_inherit(Oid relid, Constraint *constraint);

/* Takes the identity from a new column. Returns the command that adds it afterwards; NULL if PostgreSQL gets the column as it is. */
extern AlterTableCmd *kluster_take_identity(Oid relid, ColumnDef *column);

/* After these commands: a foreign key that they have validated becomes valid in the parts, whose rows are then checked (ddl_rows.h). */
extern void kluster_validate_in_parts(Oid relid, const List *commands);

/* Marks the index for CLUSTER, and no other one of the table. `chosen`: InvalidOid for none. */
extern void kluster_mark_clustered(Relation table, Oid chosen);

#endif
