/*
 * ddl_move.h: ALTER TABLE ... SET (shard = ...).
 *
 * Only a manager can move a table: it copies the rows, and switches all compute nodes at one moment. So the statement
 * asks the manager for a move, and waits for its end. A move needs disk space on another shard, and other jobs of the
 * cluster wait for it. Therefore an administrator can forbid it to a role with kluster.allow_moves.
 */
#ifndef KLUSTER_DDL_MOVE_H
#define KLUSTER_DDL_MOVE_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "nodes/pg_list.h"

/*
 * Moves a table if the statement does only this, and returns true afterwards. `outermost`: not in a function. Returns false
 * for other statements, and if no manager accepts requests. It also returns false if the shard for new partitions has still
 * to be changed, which is ordinary DDL.
 */
extern bool kluster_move_table(const AlterTableStmt *statement, bool outermost);

/*
 * Executes the parameter `shard` of SET or RESET, and removes it from the command. This only changes the shard for new partitions.
 * If a table would have to move, the error tells the command with which an administrator can do it.
 */
extern void kluster_alter_shard(Oid relid, AlterTableCmd *command);

#endif
