/*
 * ddl_layout.h: decides the layouts of columns (table/layout/column_layout.h).
 *
 * A column gets its layout when it is created or its values are converted. It keeps it, unless a key needs the column itself, or
 * the table has grown so that a full row would not fit. Then the table is rewritten.
 */
#ifndef KLUSTER_DDL_LAYOUT_H
#define KLUSTER_DDL_LAYOUT_H

#include "postgres.h"

#include "table/layout/row_size.h"
#include "table/table_shape.h"

/*
 * Decides for a table that the statement has changed, and returns its shape. Refuses a table whose full row fits with no layout. It can
 * be repeated.
 */
extern KlusterTableShape *kluster_review_layout(Oid relid);

/* With the columns that this transaction has dropped. `before`: NULL for a new table. */
extern KlusterRowSize
kluster_size_until_commit(const KlusterTableShape *before, const KlusterTableShape *after);

/* Must the rows be stored again for the layouts of `after`? */
extern bool kluster_changes_layout(const KlusterTableShape *before, const KlusterTableShape *after);

#endif
