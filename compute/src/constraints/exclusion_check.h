/*
 * exclusion_check.h: checks exclusion constraints after rows were written.
 *
 * As for deferrable keys, the check reads the rows that can conflict, with locks (unique_check.h explains why this is
 * enough). The compute node evaluates the operators.
 */
#ifndef KLUSTER_EXCLUSION_CHECK_H
#define KLUSTER_EXCLUSION_CHECK_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "constraints/key_check.h"

/* The values that a statement writes for one exclusion constraint. */
typedef struct KlusterExclusion KlusterExclusion;

/* Keeps what it needs in the current memory context. */
extern KlusterExclusion *kluster_begin_exclusion(Oid relid, Oid index);

/* Adds the values of a new or changed row; false if the constraint does not concern the row. */
extern bool kluster_add_excluding(KlusterExclusion *exclusion, TupleTableSlot *row);

extern void kluster_clear_exclusion(KlusterExclusion *exclusion);

/* Copies the values into the current memory context. */
extern KlusterKeyCheck *kluster_make_exclusion_check(const KlusterExclusion *exclusion);

/* Does a row that is not stored yet conflict with a stored one? Waits for rows of other transactions. */
extern bool kluster_is_excluded(Oid relid, Oid index, TupleTableSlot *row);

#endif
