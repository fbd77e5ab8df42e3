/* locker.h: finds rows of one table without locks, and locks them by their primary keys (docs/internals/row-locks.md). */
#ifndef KLUSTER_LOCKER_H
#define KLUSTER_LOCKER_H

#include "postgres.h"

#include "nodes/bitmapset.h"
#include "nodes/lockoptions.h"
#include "nodes/pg_list.h"

#include "table/options.h"
#include "table/row_stamps.h"
#include "types/value.h"

/* In one request. With far more, MySQL's optimizer would give up on searching for each of them. */
#define KLUSTER_LOCKED_ROWS 1000

typedef struct KlusterRowLocker
{
	Oid relid;
	const KlusterTable *table;
	uint32 shard;
	char *name; /* of the table in MySQL */
	const char *alias;
	List *key_numbers;	   /* of the columns of the primary key; NIL: the rows have numbers */
	List *keys;			   /* their quoted names, or that of the number */
	KlusterCodec **codecs; /* NULL: not needed so far */

	/* The caller sets these. */
	LockClauseStrength strength;
	LockWaitPolicy policy;
	bool is_for_change;
	bool is_for_cursor; /* so its rows may have been found long ago */
	bool is_ordered;	/* rows must be locked in the given order, and not in that of their keys */
	const char *fields; /* a select list with the alias, which is read again under the lock; NULL: none */
	const Bitmapset *ignored; /* the positions of those whose changes do not count */
	bool keeps_values;		  /* also of rows that have not changed */
} KlusterRowLocker;

typedef enum KlusterLockOutcome
{
	KLUSTER_FOUND, /* and not locked yet */
	KLUSTER_LOCKED,
	KLUSTER_MISSED /* it was deleted, or SKIP LOCKED has left it out */
} KlusterLockOutcome;

/* A row as it was found. Once it is locked: as it is now. */
typedef struct KlusterFoundRow
{
	char *key; /* literals, like "1,'x'" */
	int64 birth;
	TransactionId version;
	uint64 digest;	  /* of the fields */
	bool changes_key; /* so it needs FOR UPDATE, whatever the locker says */

	KlusterLockOutcome outcome;
	bool
		has_changed; /* since it was found; above READ COMMITTED only this transaction can have done that ... */
	bool has_moved; /* ... in one of its keys ... */
	Oid moved_to;	/* ... and into this partition of its distributed table; InvalidOid: it has stayed */
	char **values;	/* its fields; NULL if they are not kept */
	unsigned long *lengths;
} KlusterFoundRow;

/* For a table with row keys (snapshot_rows.h). */
extern KlusterRowLocker *kluster_row_locker(Oid relid, const char *alias, LockClauseStrength strength);

/* The attribute numbers of the columns that FOR KEY SHARE protects. */
extern Bitmapset *kluster_protected_columns(Oid relid);

/* Appends a part of KlusterFoundRow.key. */
extern void kluster_append_key_part(StringInfo out, KlusterRowLocker *locker, int position, Datum value);

extern uint64
kluster_digest_fields(const KlusterRowLocker *locker, char **values, const unsigned long *lengths, int count);

/* The beginning of a select list, with the key and the stamps. The next function reads it, and gives a key with a NULL no text. */
extern char *kluster_identity_fields(const KlusterRowLocker *locker);
extern KlusterFoundRow
kluster_read_identity(KlusterRowLocker *locker, char **values, const unsigned long *lengths);

static inline int
kluster_identity_width(const KlusterRowLocker *locker)
{
	return list_length(locker->keys) + 2;
}

/* take.c: locks KlusterFoundRows, and gives each its outcome. Allocates in the current memory context. */
extern void kluster_lock_rows(KlusterRowLocker *locker, const List *rows);

/* How many rows of this process have been deleted or have got other keys before it had their locks. */
extern uint64 kluster_missed_rows;

/* find.c: reads the rows that match a condition, without locks. */
typedef struct KlusterFinder KlusterFinder;

typedef struct KlusterRowSearch
{
	const char *condition;
	const char
		*keeps_keys; /* a condition that the statement leaves the keys of a row alone; NULL: it always does */
	bool needs_newest;		/* rows, and not those of the transaction's snapshot */
	bool shares_snapshot;	/* of the statement (snapshot.h) ... */
	bool needs_own_changes; /* ... which lacks these. Rows may then be found that only matched before them */
} KlusterRowSearch;

/* Does not wait for the answer. */
extern KlusterFinder *kluster_find_rows(KlusterRowLocker *locker, const KlusterRowSearch *search);

/* The same in two steps, for the partitions of a table: their KlusterFinders share a request for each shard. */
extern KlusterFinder *kluster_prepare_finder(KlusterRowLocker *locker, const KlusterRowSearch *search);
extern void kluster_start_finders(const List *finders);

/* Before the next function: how many rows the shard has returned. */
extern uint64 kluster_count_found(const KlusterFinder *finder);

/* The next KlusterFoundRows, in the current memory context; NIL at the end. */
extern List *kluster_next_found(KlusterFinder *finder);

/* Only needed before the end, or to release its memory early. */
extern void kluster_end_finder(KlusterFinder *finder);

#endif
