/*
 * dropped_key.h: finds the distributed tables from which a statement drops a distribution column.
 *
 * PostgreSQL refuses DROP COLUMN for a partition key. If CASCADE reaches the column through its type or collation, it drops the whole
 * table, where an ordinary table only loses the column.
 */
#ifndef KLUSTER_DROPPED_KEY_H
#define KLUSTER_DROPPED_KEY_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Their OIDs, without tables that the statement drops in any case. It does not lock them. */
extern List *kluster_tables_losing_key(Node *statement);

#endif
