/*
 * candidates.h: the rows that a scan has returned without locks, and that its statement may lock.
 *
 * Each gets a ctid by which it is found again after joins, conditions and sorts.
 */
#ifndef KLUSTER_CANDIDATES_H
#define KLUSTER_CANDIDATES_H

#include "postgres.h"

#include "nodes/execnodes.h"

#include "read/locking/found_store.h"

typedef struct KlusterCandidates
{
	struct KlusterScan *scan;
	KlusterRowLocker *locker;
	int flags; /* KlusterLockFlags */
	KlusterFoundStore *store;
	int64 last_birth;	/* of the rows that this transaction has inserted before the statement, at most */
	uint64 rebirths;	/* kluster_rebirths() before the statement */
	bool follows_own;	/* the scan was sent after a change of its table by its own command or a later one */
	bool follows_later; /* ... by a later one */
	HTAB *places;		/* by the numbers of the rows, if these stay their ctids; otherwise NULL */
	bool are_locked;	/* by the statement of the scan */
	bool has_attempt;	/* its last field says so for each row ... */
	uint64 first_attempt; /* ... and its round trip, if the branch had no locks before; otherwise 0 */
	struct KlusterRowQueue *queue; /* lock_ahead.h; NULL: the scan does not lock ahead */

	MemoryContext context; /* of the rows that were last asked for */
	List *rows;			   /* KlusterFoundRows ... */
	List *ctids;		   /* ... and their ItemPointers */
	int next;			   /* of these */
	bool has_asked;
} KlusterCandidates;

/* NULL if the scan has none. */
extern KlusterCandidates *kluster_begin_candidates(struct KlusterScan *scan, const List *plan);

/* Should the scan try to lock its row, so that no further request is needed? */
extern bool kluster_may_attempt(const KlusterCandidates *candidates);

/* Its statement for that. Call it before the connection is requested. */
extern const char *kluster_with_attempt(KlusterCandidates *candidates, const char *sql);

/* Call it whenever the scan sends a statement. */
extern void kluster_note_sent_candidates(KlusterCandidates *candidates);

extern void kluster_note_candidate(KlusterCandidates *candidates, TupleTableSlot *slot, char **values,
								   const unsigned long *lengths);

/* Forgets the rows that were asked for. */
extern void kluster_forget_wanted(KlusterCandidates *candidates);

/* Adds a row for the next function. */
extern KlusterFoundRow *kluster_want_candidate(KlusterCandidates *candidates, ItemPointer ctid);
extern void kluster_lock_wanted(KlusterCandidates *candidates);

/* The row with its outcome. If it was not asked for, it is locked now, and the others are forgotten. */
extern const KlusterFoundRow *kluster_locked_candidate(KlusterCandidates *candidates, ItemPointer ctid);

/* Is this transaction the one that has changed the locked row? */
extern bool kluster_is_own_change(const KlusterCandidates *candidates, const KlusterFoundRow *row);

/* Stores the values of a locked row, for PostgreSQL to check them again. */
extern void kluster_store_locked(const KlusterCandidates *candidates, const KlusterFoundRow *row,
								 ItemPointer ctid, TupleTableSlot *slot);

#endif
