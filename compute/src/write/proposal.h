/*
 * proposal.h: prepares many rows of INSERT ... ON CONFLICT at once.
 *
 * PostgreSQL hands over one row at a time, and needs its outcome for RETURNING, triggers and the count. So a batch of proposed rows is
 * read ahead (proposal.c). One request locks and reads their existing rows, and one inserts the others (proposal_search.c). Then
 * PostgreSQL gets the rows in their order, and upsert.c collects the updates. A row that is left undecided goes the way of a single one.
 *
 * Nothing may look at the table between two such rows. So this is not done with BEFORE triggers, volatile functions, or other parts of
 * the statement that change rows.
 */
#ifndef KLUSTER_PROPOSAL_H
#define KLUSTER_PROPOSAL_H

#include "postgres.h"

#include "write/modify_state.h"

typedef enum KlusterFate
{
	KLUSTER_UNDECIDED,
	KLUSTER_MISSING, /* only during the search: it has no existing row */
	KLUSTER_EXISTS,
	KLUSTER_STORED
} KlusterFate;

/* A row that has passed the checks of an INSERT. */
typedef struct KlusterProposal
{
	KlusterModify *modify;
	List *const *batch; /* the proposals for all tables */
	int position;
	HeapTuple row;
	char *key; /* KlusterArbiter.values; NULL: it conflicts with no row */
	KlusterFate fate;
	HeapTuple existing; /* locked */
	HTAB *by_key;		/* the first proposal for each key of its table; NULL: there was no search */
} KlusterProposal;

/* Could the rows of this INSERT be read ahead? */
extern bool kluster_has_proposals(const ModifyTable *plan);

/* Call it when the executor has started. Does nothing for other statements, and for a single row. */
extern void kluster_read_proposals_ahead(ModifyTableState *state);

/* Decides the fates of proposals for one table. Allocates in the current memory context. */
extern void kluster_search_proposals(KlusterModify *modify, const List *proposals);

/* Has a proposal behind this one been stored already in `table`, with the key of this row? */
extern bool
kluster_is_stored_later(const KlusterProposal *proposal, KlusterModify *table, TupleTableSlot *row);

#endif
