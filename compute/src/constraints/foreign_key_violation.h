/*
 * foreign_key_violation.h: converts foreign key errors of a shard to PostgreSQL's errors.
 */
#ifndef KLUSTER_FOREIGN_KEY_VIOLATION_H
#define KLUSTER_FOREIGN_KEY_VIOLATION_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "table/foreign_key.h"

/*
 * The foreign key that MySQL's message means; NULL if it is none of this database. `relid`: the table that the
 * statement changes.
 */
extern KlusterForeignKey *kluster_violated_key(Oid relid, const char *message);

/*
 * Raises PostgreSQL's error if MySQL's message is about a foreign key of this database.
 *
 * `relid`: the table that the statement changes. `row`: the only row that the statement stores there; NULL if
 * there are several or the row is unknown. `deletes`: the statement is a DELETE.
 */
extern void
kluster_raise_foreign_key_violation(Oid relid, TupleTableSlot *row, const char *message, bool deletes);

/* May an error show the user values of these columns? */
extern bool kluster_may_show_columns(Oid relid, const AttrNumber *columns, int count);

#endif
