/*
 * reference_check.h: checks values of a foreign key, after referencing rows got them or a referenced row lost them.
 *
 * A value violates the key if no referenced row has it, but a referencing row has. As in PostgreSQL, the lock on the referenced row
 * decides between transactions. A new value takes FOR KEY SHARE on it. Whoever removes a value has the row's strongest lock, and searches the
 * referencing rows only then.
 */
#ifndef KLUSTER_REFERENCE_CHECK_H
#define KLUSTER_REFERENCE_CHECK_H

#include "postgres.h"

#include "constraints/reference.h"

/* False for values that need no check because of their NULLs. */
extern bool kluster_can_violate(const KlusterReference *reference, const KlusterKeyRow *row);

extern bool kluster_violates_reference(KlusterReference *reference, const KlusterKeyRow *row);

/* The same, but raises PostgreSQL's error. */
extern void kluster_check_reference(KlusterReference *reference, const KlusterKeyRow *row);

/* Checks each value of the referencing table, which must not be partitioned. */
extern void kluster_check_all_references(Oid constraint);

/* Does a row refer to the values? It is locked then. */
extern bool kluster_has_referencing(KlusterReference *reference, const KlusterKeyRow *row);

/* For RESTRICT: raises the error if a row refers to the values, even if another referenced row has them now. */
extern void kluster_check_restricted(KlusterReference *reference, const KlusterKeyRow *row);

/* Values of the referencing table that violate the key, like "Key (a)=(1)". Locks no rows. */
extern List *kluster_orphaned_values(Oid constraint, int most);

#endif
