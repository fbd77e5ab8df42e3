/*
 * shape_doubt.h: finds rows that would prevent a change of a table from being undone.
 *
 * While a transaction has dropped a key, it can store rows that violate it. These rows normally disappear with a
 * rollback, before the key is added again. If they are committed before (ddl_autocommit.h), they must not violate
 * it.
 */
#ifndef KLUSTER_SHAPE_DOUBT_H
#define KLUSTER_SHAPE_DOUBT_H

#include "postgres.h"

#include "table/table_shape.h"

/*
 * One text for each key that `after` lacks. "SELECT 1 FROM <the table> AS t <text>" returns a row if rows violate
 * the key.
 */
extern List *kluster_shape_doubts(const KlusterTableShape *before, const KlusterTableShape *after);

/* A query that returns a row if rows violate a foreign key of the table. */
extern char *kluster_orphans_text(const KlusterTableShape *shape, const KlusterForeignKeyShape *key);

#endif
