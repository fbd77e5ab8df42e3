/*
 * alter_order.h: the order of the commands of one ALTER TABLE.
 *
 * PostgreSQL sorts them by their kind. Here keys are defined apart from the other commands, so the statement is split to get the same
 * order. Each function below removes commands from the statement, and returns a statement with them.
 */
#ifndef KLUSTER_ALTER_ORDER_H
#define KLUSTER_ALTER_ORDER_H

#include "postgres.h"

#include "nodes/parsenodes.h"

extern bool kluster_has_command(const List *commands, AlterTableType kind);

/* What must be gone before keys are set aside for a new type, which would bring them back. */
extern AlterTableStmt *kluster_take_drops(Oid relid, AlterTableStmt *statement);

/* What can name a key or a column that the statement defines. */
extern AlterTableStmt *kluster_take_marks(AlterTableStmt *statement);

/* The changes of types, which follow the drops. */
extern AlterTableStmt *kluster_take_types(AlterTableStmt *statement);

/* Defaults and identities for new columns. Existing rows get the default of ADD COLUMN. */
extern AlterTableStmt *kluster_take_later_defaults(AlterTableStmt *statement);

/* ADD CONSTRAINT ... USING INDEX, which must find its index before a change of type sets it aside. */
extern AlterTableStmt *kluster_take_promotions(AlterTableStmt *statement);

#endif
