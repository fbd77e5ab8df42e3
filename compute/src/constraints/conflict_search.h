/*
 * conflict_search.h: reads the stored rows that can conflict with given ones in a unique index or an exclusion constraint.
 *
 * It uses the index column if there is one, otherwise the columns that a shard can compare, and otherwise reads all rows. The caller
 * compares what it finds.
 */
#ifndef KLUSTER_CONFLICT_SEARCH_H
#define KLUSTER_CONFLICT_SEARCH_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "lib/stringinfo.h"
#include "nodes/execnodes.h"
#include "utils/relcache.h"

/* The values of a row in the index. */
typedef struct KlusterIndexRow
{
	Datum *values;
	bool *nulls;
} KlusterIndexRow;

typedef struct KlusterConflictSearch KlusterConflictSearch;

/* In the current memory context, with the names that the shard has now. `reads_all`: the rows get all their columns. */
extern KlusterConflictSearch *
kluster_begin_conflict_search(Relation table, Relation index, const IndexInfo *info, bool reads_all);

/* The most rows for kluster_start_conflict_search(). */
extern int kluster_conflicts_at_once(const KlusterConflictSearch *search);

/* Appends " FROM ... WHERE ..." for the rows that can conflict with these. */
extern void kluster_append_conflict_rows(StringInfo sql, KlusterConflictSearch *search,
										 const KlusterIndexRow *rows, int count);

/* `locking`: such as " FOR SHARE", or "". The current memory context must last until the end of the rows. */
extern void kluster_start_conflict_search(KlusterConflictSearch *search, const KlusterIndexRow *rows,
										  int count, const char *locking);

/* After the last row of a search with NOWAIT: has a lock ended it early? */
extern bool kluster_search_has_met_lock(const KlusterConflictSearch *search);

/* The next row, perhaps with only the columns that the index reads, in the current memory context; NULL at the end. */
extern TupleTableSlot *kluster_next_conflict_candidate(KlusterConflictSearch *search);

/* The MySQL condition that identifies this row. */
extern char *kluster_candidate_condition(const KlusterConflictSearch *search);

/*
 * Does the transaction see the newest versions of the rows that a search for this one reads, and is nobody else writing them? It waits for up
 * to `waits` writers, and keeps no lock.
 */
extern bool
kluster_are_candidates_settled(KlusterConflictSearch *search, const KlusterIndexRow *row, int waits);

#endif
