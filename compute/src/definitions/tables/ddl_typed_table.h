/*
 * ddl_typed_table.h: ALTER TABLE ... OF and NOT OF, which PostgreSQL refuses for foreign tables.
 */
#ifndef KLUSTER_DDL_TYPED_TABLE_H
#define KLUSTER_DDL_TYPED_TABLE_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "utils/relcache.h"

/* `type`: NULL for NOT OF. */
extern void kluster_set_type_of_table(Relation relation, const TypeName *type);

#endif
