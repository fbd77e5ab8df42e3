/*
 * targets.h: selects the shards for a statement.
 */
#ifndef KLUSTER_TARGETS_H
#define KLUSTER_TARGETS_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "nodes/execnodes.h"
#include "nodes/pg_list.h"

#include "remote/connection.h"

/* The duplicates that an INSERT IGNORE may skip. */
typedef struct KlusterConflicts
{
	List *keys; /* names of MySQL's keys; NIL: all */

	/*
	 * A row can also have a duplicate in another key, and MySQL only tells about one of them. So these queries find the
	 * row that each new row has become or with which it conflicts; they differ from each other, or are all empty
	 * because no row can conflict. NIL: no other key exists, or it was not asked for.
	 */
	List *searches;

	/*
	 * With snapshots: for each new row a list that finds the same rows, as texts for kluster_rows_in(). NIL for a row
	 * that could conflict without being found.
	 */
	List *conditions;

	/* Like a search, for arbiters whose rows can be in other partitions; NULL: there are none. */
	bool (*finds_rival)(void *argument, TupleTableSlot *row);
	void *argument;
} KlusterConflicts;

/* The UPDATE or DELETE for one row of a batch. */
typedef struct KlusterSingle
{
	const char *sql;
	HeapTuple row; /* the new one, for errors; NULL for a DELETE */
} KlusterSingle;

/* For journal.h. */
typedef enum KlusterReplay
{
	KLUSTER_NO_REPLAY,
	KLUSTER_ALLOWS_REPLAY, /* sent again, it does the same or fails: its rows are new or locked */
	KLUSTER_NEEDS_REPLAY   /* ... and it has new values of a global key */
} KlusterReplay;

/* A statement that changes data. */
typedef struct KlusterChange
{
	uint32 shard; /* KLUSTER_ALL_SHARDS: all shards with the mirrored table (mirrors.h) */
	Oid relation; /* the table, for errors */
	CmdType operation;
	EState *estate; /* of its statement; NULL: DDL or TRUNCATE */
	const char *sql;
	const char *hint;		 /* for MySQL's optimizer; NULL: none */
	bool names_key;			 /* its condition identifies each of its rows (row_identity.h) */
	bool keeps_keys;		 /* it is known to assign no column of a unique key */
	bool keeps_primary_keys; /* of the rows of the snapshot, although it assigns them */
	TupleTableSlot *row;	 /* the only stored row, for errors; NULL: several or none */

	/*
	 * For an INSERT IGNORE, otherwise NULL. INSERT IGNORE hides all errors, not only duplicates, so warnings
	 * about anything else are treated as errors.
	 */
	const KlusterConflicts *conflicts;
	int rows; /* that an INSERT has, or that are named by their keys */
	List *
		singles; /* KlusterSingle for each of these rows, in case that a key refuses them together; NIL: none can */

	bool
		locks_duplicate; /* its end is of kluster_append_duplicate_lock(): a row that was there does not count */
	const List *arbiters; /* for that clause, KlusterConflicts.keys */
	bool is_revocable;	  /* by kluster_take_back_change(); only for kluster_change() and one shard */
	bool
		is_attempt; /* an INSERT that affects no row if a key or kluster_append_duplicate_failure() refuses one */

	/* The logs of its table, if the shard has all their changes after this one. Their checks may then go with it. */
	const List *references;
	KlusterReplay replay;

	/* Only for targets.c: what goes before and after it in its request; NULL: nothing. */
	const char *savepoint;
	struct KlusterRider *rider;
} KlusterChange;

/*
 * Adds a clause to an INSERT of one row: an existing row is locked but not changed. INSERT IGNORE would take
 * a shared lock, and two transactions that both hold it and change the row cause a deadlock. `column`: any
 * column of the table.
 */
extern void kluster_append_duplicate_lock(StringInfo out, const char *column);

/* The same for an INSERT of several rows. An existing row is locked, and makes the statement fail. */
extern void kluster_append_duplicate_failure(StringInfo out, const char *column);

/* Executes the change. Returns the number of affected rows on one shard. */
extern uint64 kluster_change(const KlusterChange *change);

/* Undoes the last change on the shard, which was revocable. Those who wait for its new rows go on. */
extern void kluster_take_back_change(uint32 shard);

/* Sends a change of kluster_take_back_journal() again. */
extern void kluster_replay_change(const KlusterChange *change);

/* Like kluster_change(), but sends a text that fails instead of waiting for a lock: by NOWAIT, or by an overflow. Then nothing is changed, and it returns false. */
extern bool kluster_change_unless_locked(const KlusterChange *change, const char *attempt, uint64 *affected);

/*
 * The same for a change that either affects the expected number of rows or fails. The shards may still
 * execute it when this returns. An error is raised by the next use of the connection or by
 * kluster_await_change().
 */
extern void kluster_change_later(const KlusterChange *change);
extern void kluster_await_change(uint32 shard);

#endif
