/*
 * written_keys.h: collects the values that a statement writes into the columns of constraints that the compute node
 * checks (deferrable_key.h), and checks them at its end.
 */
#ifndef KLUSTER_WRITTEN_KEYS_H
#define KLUSTER_WRITTEN_KEYS_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "constraints/conflict_check.h"
#include "table/deferrable_key.h"

/* The values that were written for one key. */
typedef struct KlusterWrittenKey
{
	KlusterDeferrableKey *key;
	KlusterConflictCheck *check; /* has the values */
	int count;
	bool has_duplicates; /* were found before the end of the statement, which may still remove them */
	bool has_met_lock;	 /* in the last probe */
} KlusterWrittenKey;

/* The keys of the table that watch any of the columns; NIL if there are none. */
extern List *kluster_begin_written_keys(Relation relation, const AttrNumber *columns, int count);

/*
 * Adds the values of a new or changed row. It does not matter whether the shard has stored the row, because only
 * stored rows are checked. Uses the current memory context for what is not needed later.
 */
extern void kluster_add_written_keys(const List *keys, TupleTableSlot *row);

/* The same for an UPDATE. A row that keeps its values and its primary key needs no check. `changed`: attribute numbers. */
extern void kluster_add_changed_keys(const List *keys, TupleTableSlot *row, const Bitmapset *changed);

/* Before that, for an UPDATE: a constraint that is not deferrable has refused earlier rows that conflict with the former one. */
extern void kluster_check_former_keys(const List *keys, TupleTableSlot *before, const Bitmapset *changed);

extern bool kluster_has_global_values(const List *keys);
extern bool kluster_changes_global_key(const List *keys, const Bitmapset *changed);

/*
 * Lets the checks of global keys also search the partitions that may have their values. All rows must be stored. Returns whether another
 * transaction may be writing one of the values.
 */
extern bool kluster_probe_written_keys(const List *keys);

/* After that probe: waits for such transactions. */
extern void kluster_await_key_writers(const List *keys);

/* The keys with at least so many values, among which no duplicate was found yet. */
extern List *kluster_undecided_keys(const List *keys, int least);

/* After their probe: forgets the values of those that are unique already. */
extern void kluster_forget_unique_keys(const List *keys);

/*
 * For ON CONFLICT: does one of the constraints forbid the new row? `arbiters`: the indexes of the constraints
 * that count; NIL: all. Only the rows of the table itself count, and not those of other partitions.
 */
extern bool
kluster_must_skip(const List *keys, const List *arbiters, TupleTableSlot *row, const char *locking);

/* Call it at the end of the statement, with the keys of all its tables, after their probe. */
extern void kluster_check_written_keys(const List *keys);

#endif
