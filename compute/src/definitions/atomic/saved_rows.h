/*
 * saved_rows.h: commits a branch before the end of its transaction, so that a rollback can still undo it.
 *
 * For each changed table and each subtransaction, the former versions of the changed rows are copied into a table
 * kluster_undo_<token>_<number> on the shard. It also has the keys of the rows that did not exist. Its creation is a step
 * (ddl_work.h): the commit drops it, and a rollback puts its rows back, in reverse order with the DDL. So rows always return to
 * the columns from which they came, and a crash, a failover or a restore needs nothing else.
 *
 * A table that was changed before and after a savepoint needs its rows at this savepoint. Only the branch can show them. So
 * the branch is rolled back to one savepoint after the other, and the rows that it had in the end are written again.
 *
 * The tables must be locked (branch_locks.h).
 */
#ifndef KLUSTER_SAVED_ROWS_H
#define KLUSTER_SAVED_ROWS_H

#include "postgres.h"

#include "definitions/atomic/changed_tables.h"

/* Sets the columns of the tables whose rows must be saved. Returns the name of one that has no primary key; NULL: none. */
extern const char *kluster_choose_saved_tables(const KlusterBranchChanges *changes);

/* After an error, the transaction may have to be rolled back completely. */
extern void kluster_save_and_commit(const KlusterBranchChanges *changes);

/*
 * Call it before a table loses its hidden key. The undo of this would give the rows other numbers than its saved rows have, so
 * all rows are saved with their numbers.
 */
extern void kluster_save_row_numbers(uint32 shard, char *table);

#endif
