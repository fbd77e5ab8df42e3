/*
 * ddl_foreign_key.h: FOREIGN KEY and REFERENCES of sharded tables.
 */
#ifndef KLUSTER_DDL_FOREIGN_KEY_H
#define KLUSTER_DDL_FOREIGN_KEY_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/*
 * Adds the foreign key of a table and its partitions to the catalogs. `with_partitions`: false if the statement says ONLY,
 * which partitioned tables refuse. Returns the entries for kluster_check_references().
 */
extern List *kluster_define_foreign_key(Oid relid, Constraint *constraint, bool with_partitions);

/* ALTER CONSTRAINT; false if it does not change when a foreign key is checked. */
extern bool kluster_alter_foreign_key(Oid relid, const AlterTableCmd *command);

/* An existing constraint of any kind, as ALTER TABLE would add it. */
extern Constraint *kluster_constraint_definition(Oid constraint);

/* Converts the constraint of a column to a constraint of the table. */
extern Constraint *kluster_column_foreign_key(Constraint *constraint, const char *column);

/* Is it an attribute that says when the constraint before it is checked, such as DEFERRABLE? */
extern bool kluster_is_timing(const Constraint *constraint);

/* Includes the attributes that follow a key or foreign key in the list of a column. */
extern void kluster_take_timing(const List *constraints, Constraint *constraint);

/* Does this part of an analysed table definition contain the foreign keys? */
extern bool kluster_is_foreign_keys(const Node *part);

/*
 * The shard of the first table to which a new table refers, by itself or with the foreign keys of its partitioned
 * table; 0 if there is none.
 */
extern uint32 kluster_referenced_shard(const CreateStmt *statement, Oid parent);

/* The shard that can enforce the foreign keys that a partition of this table inherits; 0 if there is none. */
extern uint32 kluster_shard_for_inherited_keys(Oid parent);

/* Checks that TRUNCATE includes all tables with references to the truncated ones. */
extern void kluster_check_truncate(const TruncateStmt *statement);

/* After its tables are locked: would CASCADE add none to them? */
extern bool kluster_truncates_all_referencing(const TruncateStmt *statement);

#endif
