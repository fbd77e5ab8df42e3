/*
 * ddl_savepoint.h: makes it possible to undo the steps of a subtransaction that was rolled back.
 *
 * A branch keeps its metadata locks after a rollback to a savepoint, so the undo would wait for it. Most DDL has ended the work
 * of outer levels before (ddl_autocommit.h), so the branch has nothing left, and ends. A table without foreign keys is created
 * beside any branch. If the branch has used it, it is dropped at the end of the transaction.
 */
#ifndef KLUSTER_DDL_SAVEPOINT_H
#define KLUSTER_DDL_SAVEPOINT_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Call it after the branches have returned to the savepoint. `steps`: of KlusterStep. */
extern void kluster_free_for_undo(List *steps);

#endif
