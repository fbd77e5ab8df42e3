/*
 * children.h: refuses to change a table whose temporary child is on another compute node. PostgreSQL cannot alter the temporary tables
 * of other sessions, so that node could not apply the statement.
 *
 * The question has the form of a lock on a name. So it needs no further round trip, and earlier versions just grant it.
 */
#ifndef KLUSTER_CHILDREN_H
#define KLUSTER_CHILDREN_H

#include "postgres.h"

#include "cluster/locks/lock.h"

/* Take it with a lock on the table, which keeps new children out. */
extern KlusterLock *kluster_children_lock(Oid relid);

/* For the holder: raises 0A000 if `lock` is such a question, and its table among `held` has a temporary child. */
extern void kluster_check_children(const KlusterLock *lock, const List *held);

#endif
