/*
 * foreign_key_violation.h: converts foreign key errors of a shard to PostgreSQL's errors.
 */
#ifndef KLUSTER_FOREIGN_KEY_VIOLATION_H
#define KLUSTER_FOREIGN_KEY_VIOLATION_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "table/foreign_key.h"

/* May an error show the user values of these columns? */
extern bool kluster_may_show_columns(Oid relid, const AttrNumber *columns, int count);

/* For a shard that has refused to add a key to this table: raises PostgreSQL's error if the message means a key of this database. */
extern void kluster_raise_foreign_key_violation(Oid relid, const char *message);

#endif
