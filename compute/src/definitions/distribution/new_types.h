/*
 * new_types.h: ALTER COLUMN ... TYPE for a partitioned table, where PostgreSQL would refuse it.
 *
 * PostgreSQL wants to convert the values of a partitioned table itself, but refuses USING for foreign partitions. It never changes a
 * column of the key. It asks for neither if the table is a foreign one too, so the table has this kind for a moment. The values are
 * converted by a rewrite, which also moves rows whose hash changes.
 */
#ifndef KLUSTER_NEW_TYPES_H
#define KLUSTER_NEW_TYPES_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Is one of these tables distributed by the column? */
extern bool kluster_is_distribution_column(const List *tables, const char *column);

/*
 * Has `execute` run a statement that only changes types. `tables`: the locked table and all its partitions, whose retypings are
 * planned (ddl_retype.h), and whose keys on these columns are set aside.
 */
extern void
kluster_change_types(const List *tables, AlterTableStmt *statement, void (*execute)(Node *statement));

#endif
