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
} KlusterWrittenKey;

/* The keys of the table that have any of the columns; NIL if there are none. */
extern List *kluster_begin_written_keys(Relation relation, const AttrNumber *columns, int count);

/*
 * Adds the values of a new or changed row. It does not matter whether the shard has stored the row, because only
 * stored rows are checked. Uses the current memory context for what is not needed later.
 */
extern void kluster_add_written_keys(const List *keys, TupleTableSlot *row);

/* The same for an UPDATE. Other partitions need not be asked for values that have stayed. `changed`: attribute numbers. */
extern void kluster_add_changed_keys(const List *keys, TupleTableSlot *row, const Bitmapset *changed);

/* Before that, for an UPDATE: a constraint that is not deferrable has refused earlier rows that conflict with the former one. */
extern void kluster_check_former_keys(const List *keys, TupleTableSlot *before, const Bitmapset *changed);

/* Are there so many values that those which are unique already should be forgotten? */
extern bool kluster_has_many_written_keys(const List *keys);

/* Forgets them. All rows must be stored. */
extern void kluster_forget_unique_keys(const List *keys);

/*
 * For ON CONFLICT DO NOTHING: does one of the constraints forbid the new row? `arbiters`: the indexes of the constraints
 * that count; NIL: all. Only the rows of the table itself count, and not those of other partitions.
 */
extern bool kluster_must_skip(const List *keys, const List *arbiters, TupleTableSlot *row);

/* Call it at the end of the statement, when all rows are stored, with the keys of all its tables. */
extern void kluster_check_written_keys(const List *keys);

#endif
