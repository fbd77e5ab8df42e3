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
 * for other statements, and if no manager accepts requests.
 */
extern bool kluster_move_table(const AlterTableStmt *statement, bool outermost);

/*
 * Raises an error if `parameters` (DefElem) of SET or RESET contain the shard of the table. If possible, it tells the
 * command with which an administrator can move the table.
 */
extern void kluster_refuse_move(Oid relid, const List *parameters);

#endif
