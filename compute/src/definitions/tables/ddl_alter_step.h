/*
 * ddl_alter_step.h: one ALTER TABLE on a shard, as work that can be undone and repeated.
 *
 * MySQL rebuilds a table if one statement changes its comment together with columns or keys. So the mark (ddl_work.h) is
 * written by a statement of its own, before the change. The mark then does not show whether the change was made; a digest of
 * the table's definition does. MySQL 9.7 needs no rebuild for a comment with indexes, so there one statement does both.
 * So it does for a new column of an empty table.
 *
 * An empty table that every rollback of the step drops needs none of this (kluster_work_extend_creation()).
 */
#ifndef KLUSTER_DDL_ALTER_STEP_H
#define KLUSTER_DDL_ALTER_STEP_H

#include "postgres.h"

#include "definitions/log/ddl_work.h"
#include "table/shape_change.h"

/* The steps for the table on a shard that has the name of `place` now. */
typedef struct KlusterTableSteps
{
	const KlusterTableShape *place;
	uint32 shard;
	List *steps;			 /* of KlusterShapeStep */
	bool skips_foreign_keys; /* MySQL does not check them */
	const char *put_off;	 /* of the last step, see KlusterWork */
	List *doubts;
	const char *mark; /* gets that of the last step */
} KlusterTableSteps;

extern KlusterTableSteps *kluster_table_steps(const KlusterTableShape *place, uint32 shard, List *steps);

/*
 * Executes the first steps of all KlusterTableSteps together, then the second ones, and so on. Raises PostgreSQL's error if existing rows
 * do not fit.
 */
extern void kluster_do_steps(const List *tables);

/*
 * InnoDB keeps a version of the table's rows for each statement that has added or dropped columns without a rebuild, and rebuilds the
 * table when it has too many. Would the next change do this?
 */
extern bool kluster_has_last_row_version(const KlusterTableShape *place);

#endif
