/*
 * upsert.h: INSERT ... ON CONFLICT DO UPDATE.
 */
#ifndef KLUSTER_UPSERT_H
#define KLUSTER_UPSERT_H

#include "postgres.h"

#include "write/arbiter.h"
#include "write/modify_state.h"

typedef struct KlusterUpsert
{
	List *arbiters;			  /* they can differ in their conditions, collations and NULLs */
	KlusterArbiter *arbiter;  /* the one that has found the row at hand */
	KlusterRowSet *touched;	  /* keys that this statement has stored */
	bool assigns_key;		  /* so PostgreSQL locks the existing row FOR UPDATE */
	bool has_insert_triggers; /* AFTER ... FOR EACH ROW */
} KlusterUpsert;

/* Prepares upserts for the table; `arbiters`: the indexes that match the ON CONFLICT clause. */
extern KlusterUpsert *
kluster_begin_upsert(KlusterModify *modify, ResultRelInfo *target, const List *arbiters);

/* What follows FROM in a query that locks the existing rows with this condition on the arbiter. For a transaction without snapshots. */
extern char *
kluster_existing_rows_text(KlusterModify *modify, const KlusterArbiter *arbiter, const char *condition);

/* Takes the locks of their keys as well, if the statement assigns one. */
extern void kluster_lock_assigned_keys(KlusterModify *modify, const char *condition);

/* Stores one row. Returns the current row, or NULL if the WHERE of DO UPDATE has skipped the existing one. */
extern TupleTableSlot *kluster_upsert(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *proposed);

#endif
