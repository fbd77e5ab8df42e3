/*
 * conflict_check.h: checks unique indexes and exclusion constraints that MySQL cannot (deferrable_key.h), after rows were written.
 *
 * The check reads all rows that can conflict with the written ones, with locks, and compares them by PostgreSQL's operators. So it also
 * finds the rows of other transactions that are not committed yet, and waits for their end. If two transactions write conflicting rows,
 * the one that checks last finds the row of the other, since both write first and check then. If both wait for each other, MySQL ends
 * one of them with a deadlock. So a row that was found to have no conflict needs no further check: whoever writes another one checks it.
 *
 * A row that gets another primary key counts as written, as in PostgreSQL. It may move to a place that a running search has passed.
 */
#ifndef KLUSTER_CONFLICT_CHECK_H
#define KLUSTER_CONFLICT_CHECK_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "utils/relcache.h"

#include "constraints/conflict_search.h"
#include "constraints/key_check.h"

/* The values that a statement writes for one index. */
typedef struct KlusterConflictCheck KlusterConflictCheck;

/* Keeps what it needs in the current memory context. */
extern KlusterConflictCheck *kluster_begin_conflict_check(Oid relid, Oid index);

/* Adds the values of a new or changed row; false if it can conflict with none. */
extern bool kluster_add_conflicting(KlusterConflictCheck *check, TupleTableSlot *row);

/* The values of a row, or of the added one with this number, in the current memory context. NULL if it can conflict with none. */
extern KlusterIndexRow *kluster_values_in_index(KlusterConflictCheck *check, TupleTableSlot *row);
extern KlusterIndexRow *kluster_added_values(const KlusterConflictCheck *check, int number);

extern KlusterIndexRow *kluster_copy_index_row(const KlusterConflictCheck *check, const KlusterIndexRow *row);

/* In the order of a unique index. */
extern int kluster_compare_index_rows(const KlusterConflictCheck *check, const KlusterIndexRow *one,
									  const KlusterIndexRow *other);

/* For a global key: also compares the added values with the rows in this index of another partition, until they are cleared. */
extern void kluster_search_also(KlusterConflictCheck *check, Oid index);
extern void kluster_search_no_others(KlusterConflictCheck *check);
extern bool kluster_searches_others(const KlusterConflictCheck *check);

/* Waits for those who write the added values in these partitions. */
extern void kluster_await_other_partitions(KlusterConflictCheck *check);

/*
 * A row of that partition with these values, in the current memory context; NULL if there is none. `locking`: such as " FOR SHARE", or "".
 * `reads_all`: the row gets all its columns.
 */
extern TupleTableSlot *
kluster_find_in_partition(KlusterConflictCheck *check, Oid index, const KlusterIndexRow *row,
						  const char *locking, bool reads_all);

/* Right after that has found a row: raises the error if the transaction has a snapshot, and the row has changed since. */
extern void kluster_require_found_in_snapshot(const KlusterConflictCheck *check);

/* Like kluster_find_in_partition(), for a row that the transaction sees as it is, and nobody else is writing. `waits`: for so many writers at most. */
extern TupleTableSlot *kluster_find_settled(KlusterConflictCheck *check, Oid index,
											const KlusterIndexRow *row, bool reads_all, int waits);

/* Raises the error if an added value conflicts with such a row. */
extern void kluster_refuse_settled_conflicts(KlusterConflictCheck *check);

extern void kluster_clear_conflict_check(KlusterConflictCheck *check);

/* Raises the error if the added values conflict with a row that was still stored at that time. */
extern void kluster_check_former_row(KlusterConflictCheck *check, TupleTableSlot *row);

/* Checks the values that were added. */
extern KlusterKeyCheck *kluster_conflict_key_check(KlusterConflictCheck *check);

/* The same with a copy of them in the current memory context. */
extern KlusterKeyCheck *kluster_copy_conflict_check(const KlusterConflictCheck *check);

/*
 * For ON CONFLICT: the MySQL condition for a stored row with which this one conflicts; NULL if there is none. Waits for the rows of other
 * transactions. `locking`: " FOR SHARE" or " FOR UPDATE".
 */
extern char *kluster_find_conflict(KlusterConflictCheck *check, TupleTableSlot *row, const char *locking);

/* The types of the values in an index, which the index itself may store in another form. */
extern TupleDesc kluster_index_row_type(Relation table, Relation index);

#endif
