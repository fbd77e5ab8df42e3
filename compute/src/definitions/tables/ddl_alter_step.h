/*
 * ddl_alter_step.h: one ALTER TABLE on a shard, as work that can be undone and repeated.
 *
 * MySQL rebuilds a table if one statement changes its comment together with columns or keys. So the mark (ddl_work.h) is
 * written by a statement of its own, before the change. The mark then does not show whether the change was made; a digest of
 * the table's definition does.
 */
#ifndef KLUSTER_DDL_ALTER_STEP_H
#define KLUSTER_DDL_ALTER_STEP_H

#include "postgres.h"

#include "definitions/log/ddl_work.h"
#include "table/shape_change.h"

/* The work for a step on the table that has the name of `place` now. */
extern KlusterWork
kluster_alter_step(const KlusterTableShape *place, uint32 shard, const KlusterShapeStep *step);

/*
 * InnoDB keeps a version of the table's rows for each statement that has added or dropped columns without a rebuild, and rebuilds the
 * table when it has too many. Would the next change do this?
 */
extern bool kluster_has_last_row_version(const KlusterTableShape *place);

#endif
