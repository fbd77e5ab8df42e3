/*
 * placement.h: brings rows into the exact order, which a shard gives only nearly.
 *
 * Rows that are not computed (index/index_column.h) come first, and belong between the others. Rows whose keys are cut and begin
 * alike form a run, which is in no order. Both are sorted here, on disk if they are many.
 */
#ifndef KLUSTER_PLACEMENT_H
#define KLUSTER_PLACEMENT_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "nodes/pg_list.h"

/* An entry is a row with these columns. */
enum
{
	KLUSTER_ENTRY_FIELDS, /* bytea: as the shard has sent them */
	KLUSTER_ENTRY_PLACE,  /* bytea: route_text.h */
	KLUSTER_ENTRY_VALUES  /* the first of those by which it is sorted */
};

typedef enum KlusterStep
{
	KLUSTER_STEP_ENTRY,
	KLUSTER_STEP_LAST, /* there are no more rows */
	KLUSTER_STEP_CUT   /* the limit of the statement is reached */
} KlusterStep;

/* The entry is valid until the next call. */
typedef KlusterStep (*KlusterEntrySource)(void *argument, TupleTableSlot **entry);

typedef struct KlusterPlacement KlusterPlacement;

/* `order`: for each value a list of OIDs: the operator, the collation, and 1 if NULLs come first. */
extern KlusterPlacement *kluster_begin_placement(TupleDesc entries, List *order);

/* The next entry of the source in the exact order. At a cut, it leaves out those whose place is not certain. */
extern KlusterStep kluster_next_placed(KlusterPlacement *placement, KlusterEntrySource source, void *argument,
									   TupleTableSlot **entry);

/* Forgets the entries, and is ready for another statement. */
extern void kluster_reset_placement(KlusterPlacement *placement);

/* From now on, a run is the entries that are equal in so many of the first values. */
extern void kluster_form_runs_by_values(KlusterPlacement *placement, int values);

/*
 * Until the next reset: of the run that is cut, those entries are certain that come before `bound` by so many of the first values.
 * If these are all values, equal entries are certain too. The caller keeps `bound`.
 */
extern void kluster_bound_cut_run(KlusterPlacement *placement, TupleTableSlot *bound, int values);

/* By so many of the first values. */
extern int kluster_compare_entries(const KlusterPlacement *placement, TupleTableSlot *entry,
								   TupleTableSlot *other, int values);

extern bool kluster_comes_before(KlusterPlacement *placement, TupleTableSlot *entry, TupleTableSlot *other);

#endif
