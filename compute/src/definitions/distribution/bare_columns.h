/*
 * bare_columns.h: turns `orders.total` into `total` in expressions that are analysed again for each partition, which has another name.
 */
#ifndef KLUSTER_BARE_COLUMNS_H
#define KLUSTER_BARE_COLUMNS_H

#include "postgres.h"

#include "nodes/nodes.h"

/* Changes a CREATE INDEX, or the commands of an ALTER TABLE, as they come from the parser. */
extern void kluster_strip_table_name(Node *definition, Oid relid);

#endif
