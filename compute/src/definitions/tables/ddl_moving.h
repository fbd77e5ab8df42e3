/*
 * ddl_moving.h: refuses schema changes of tables that a job is moving to another shard.
 *
 * The job copies the rows, but not the definition, so a change would be lost, or end the job. The metadata server knows
 * the tables from the state of the jobs. So nothing has to be released, and no compute node can miss the end of a job.
 * A job that has started after this check finds the change in the definition or in the binary log, and ends.
 */
#ifndef KLUSTER_DDL_MOVING_H
#define KLUSTER_DDL_MOVING_H

#include "postgres.h"

#include "table/table_shape.h"

/*
 * Raises an error if the table is moving, or a table to which it will refer. `before`: NULL if the statement creates the
 * table; `after`: NULL if it drops the table.
 */
extern void kluster_refuse_if_moving(const KlusterTableShape *before, const KlusterTableShape *after);

/* The same for lists of shapes, with one question. */
extern void kluster_refuse_if_any_moving(const List *befores, const List *afters);

/* Are the changes of the table copied from the binary log: for a move, the way back of one, or a repartitioning? */
extern bool kluster_is_followed(const KlusterTableShape *place);

/* Raises this error for all tables of a database. */
extern void kluster_refuse_if_moving_from(const char *database);

/*
 * Like kluster_take_locks(), but does not wait for a table that is moving. Most DDL would be refused after the wait, during which
 * all others had waited too.
 */
extern bool kluster_take_locks_unless_moving(List *locks);

#endif
