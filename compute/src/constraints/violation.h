/*
 * violation.h: converts constraint errors of a shard to PostgreSQL's errors.
 */
#ifndef KLUSTER_VIOLATION_H
#define KLUSTER_VIOLATION_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "utils/relcache.h"

#include "base/compat.h"

/*
 * Raises the error that PostgreSQL would raise for the same violation: message, detail, and the names of
 * table, column and constraint, which drivers and object mappers use. Returns if MySQL's error is about
 * something else.
 *
 * `row`: the only row of the statement; NULL if there are several or the row is unknown.
 */
extern void
kluster_raise_violation(Oid relation, TupleTableSlot *row, unsigned int code, const char *message);

/* The same if a shard has refused a definition because of the existing rows. `sqlstate`: of the shard's error. */
extern void kluster_raise_unfit_rows(Oid relid, int sqlstate, const char *message);

/* Raises PostgreSQL's error for rows with the same key. `key`: like "(a)=(1)"; NULL if it is not known. */
pg_noreturn extern void kluster_raise_duplicate(Relation relation, Relation index, const char *key);

/* The same for rows that were there before the index. */
pg_noreturn extern void kluster_raise_duplicated(Relation relation, Relation index, const char *key);

/* Is MySQL's message about a duplicate in this key? Both names are those on the shard. */
extern bool kluster_names_key(const char *message, const char *table, const char *key);

/* May an error show the user values of these columns? */
extern bool kluster_may_show_columns(Oid relid, const AttrNumber *columns, int count);

#endif
