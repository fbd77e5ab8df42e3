/*
 * reference_check.h: checks values of a foreign key, after referencing rows got them or a referenced row lost them.
 *
 * A value violates the key if no referenced row has it, but a referencing row has. Both searches lock what they find, and
 * wait for rows that other transactions have changed. Assume that one transaction inserts a referencing row while another one
 * deletes the referenced row. Each has changed its own row before it searches the other row, so at least one of them waits
 * and then sees the result of the other one. If both wait, it is a deadlock (deadlock.h).
 *
 * Values that only the compute node can compare are searched without locks, and only the rows that match are locked. Then the lock on
 * the referenced row decides, as in PostgreSQL.
 */
#ifndef KLUSTER_REFERENCE_CHECK_H
#define KLUSTER_REFERENCE_CHECK_H

#include "postgres.h"

#include "constraints/reference.h"
#include "nodes/execnodes.h"

typedef struct KlusterReferenceCheck KlusterReferenceCheck;

/* False for values that need no check because of their NULLs. */
extern bool kluster_can_violate(const KlusterReference *reference, const KlusterKeyRow *row);

/* For the values of one statement, in the current memory context. `count`: how many there are at most. */
extern KlusterReferenceCheck *
kluster_begin_reference_check(KlusterReference *reference, uint64 count, const EState *estate);

/* Raises PostgreSQL's error for a violation. If the key is deferred, such a value is checked again before the commit. */
extern void kluster_check_reference(KlusterReferenceCheck *check, const KlusterKeyRow *row);

/* Values may wait until this call, to be checked together. */
extern void kluster_end_reference_check(KlusterReferenceCheck *check);

/* Checks each value of the referencing table, which must not be partitioned. */
extern void kluster_check_all_references(Oid constraint);

/* Does a row refer to the values? It is locked then. */
extern bool kluster_has_referencing(KlusterReference *reference, const KlusterKeyRow *row);

/* For RESTRICT: raises the error if a row refers to the values, even if another referenced row has them now. */
extern void kluster_check_restricted(KlusterReference *reference, const KlusterKeyRow *row);

/* Raises an error at once if rows refer to these values, and no referenced row has them any more. */
extern void kluster_check_lost(KlusterReference *reference, const KlusterKeyRow *row);

#endif
