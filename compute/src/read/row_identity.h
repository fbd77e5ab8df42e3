/*
 * row_identity.h: how UPDATE and DELETE find a row again that a scan has returned.
 */
#ifndef KLUSTER_ROW_IDENTITY_H
#define KLUSTER_ROW_IDENTITY_H

#include "postgres.h"

#include "access/htup_details.h"
#include "nodes/execnodes.h"
#include "nodes/pathnodes.h"

#include "table/options.h"
#include "types/value.h"

typedef struct KlusterIdentity
{
	const char *row_column; /* by the row's number in this column, ... */
	bool whole;				/* ... or by all columns, ... */
	int count;				/* ... or by these of the primary key */
	AttrNumber *attributes;
	AttrNumber *junk;					  /* where the subplan delivers them; 0: in the whole row */
	AttrNumber ctid;					  /* the same for the row as a candidate (candidates.h) ... */
	const struct KlusterFoundRow *locked; /* ... and the last one that it has delivered */
	AttrNumber whole_row;				  /* attribute with the whole row; 0: none */
	char **names;
	KlusterCodec **codecs;
	TupleDesc description;
} KlusterIdentity;

/* Adds the columns that identify a row to the scan. */
extern void kluster_add_row_identity(PlannerInfo *root, Index table, RangeTblEntry *entry, Relation relation);
/* The same for a MERGE. Call it for each table that the planner opens. */
extern void kluster_add_merge_identity(PlannerInfo *root, Index table, Oid relid);

/*
 * PostgreSQL requests the whole row for UPDATE with type record. An expression that also uses the whole row
 * finds the same column and refuses this type. So both get the type of the table.
 */
extern void kluster_type_whole_row(PlannerInfo *root, RelOptInfo *rel, Oid relation);

extern KlusterIdentity *kluster_identity(Relation relation, const KlusterTable *table, List *subplan_targets);

/* For rows that a statement stores itself; NULL if the table has no primary key. */
extern KlusterIdentity *kluster_key_identity(Relation relation);

/* The same with all columns. */
extern KlusterIdentity *kluster_whole_identity(Relation relation);

/* Appends the same condition as the next function, for a row of the table. */
extern void kluster_append_key(StringInfo out, KlusterIdentity *identity, TupleTableSlot *row);

/* Appends the condition that identifies the row from the subplan. */
extern void kluster_append_identity(StringInfo out, KlusterIdentity *identity, TupleTableSlot *delivered);

/* As in PostgreSQL, offsets go from 1 to this. The ranges of readers rely on both ends (ctid_range.h). */
#define KLUSTER_ROWS_OF_CTID_PAGE MaxHeapTuplesPerPage

/* The number of a row is passed on as its ctid. */
static inline uint64
kluster_row_number(ItemPointer row)
{
	return (uint64) ItemPointerGetBlockNumberNoCheck(row) * KLUSTER_ROWS_OF_CTID_PAGE +
		   ItemPointerGetOffsetNumberNoCheck(row);
}

/* Raises an error if the number is behind the last page. */
extern void kluster_set_row_number(ItemPointer row, uint64 number);

/* Does the table that an UPDATE or DELETE names have triggers with transition tables, which need all changed rows? */
extern bool kluster_has_transition_tables(PlannerInfo *root);

/* Can a trigger or a function change rows before the UPDATE or DELETE has changed all its own? */
extern bool kluster_runs_code_first(PlannerInfo *root);

#endif
