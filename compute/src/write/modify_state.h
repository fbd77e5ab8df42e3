/*
 * modify_state.h: shared state of INSERT, UPDATE and DELETE for one table that a statement changes.
 */
#ifndef KLUSTER_MODIFY_STATE_H
#define KLUSTER_MODIFY_STATE_H

#include "postgres.h"

#include "lib/ilist.h"
#include "nodes/execnodes.h"

#include "table/options.h"
#include "read/row_identity.h"
#include "write/sending/targets.h"
#include "constraints/written_keys.h"
#include "types/value.h"
#include "write/row_set.h"
#include "write/written_column.h"

/* Maximum size of a statement in bytes, before it is sent. */
#define KLUSTER_STATEMENT_BYTES (1024 * 1024)

typedef struct KlusterModify
{
	KlusterTable *table;
	Relation relation;
	Oid whole_oid;					  /* see kluster_whole_oid_for() */
	List *columns;					  /* KlusterWrittenColumn */
	KlusterConflicts *conflicts;	  /* ON CONFLICT; NULL: without */
	List *arbiters;					  /* indexes that it names; NIL: all */
	List *searched;					  /* KlusterArbiters for KlusterConflicts.searches */
	List *compared;					  /* those for KlusterConflicts.conditions and duplicates.h */
	struct KlusterUpsert *upsert;	  /* DO UPDATE; NULL: DO NOTHING, or without */
	struct KlusterArbiter *searcher;  /* finds the existing rows of proposals; NULL: none */
	struct KlusterProposal *proposal; /* for the row that comes next; NULL: it was not read ahead */
	struct KlusterBatch *batch; /* the rows that wait to be updated or deleted; NULL: each is sent at once */
	struct KlusterBatch
		*earlier;	 /* of a MERGE: goes before its new rows, which may need the keys; NULL: none */
	bool collects;	 /* rows wait in `statement` or `batch`, also when PostgreSQL gives them one by one */
	bool is_sending; /* they are on their way, or their text is incomplete */
	int rows;		 /* that wait */
	bool unanswered; /* rows were sent, and nobody has asked whether they are stored */
	TupleTableSlot *first; /* a copy of the first of them, for errors */
	TupleTableSlot *sent;  /* the same of those that are unanswered */
	StringInfoData insert; /* INSERT INTO ... VALUES */
	StringInfoData claim;  /* the same for kluster_claim_row() */
	StringInfoData statement;
	List *written_keys; /* constraints of which the compute node checks the rows (written_keys.h) */
	List *settled_keys; /* those of them that are checked right after each new row (global_insert.h) ... */
	List *later_keys;	/* ... and those that such a row leaves to the end */
	bool has_global_arbiter;
	bool is_revocable;	   /* the row that is being sent */
	TupleTableSlot *rival; /* in another partition, for which the last new row was taken back; NULL: none */
	List *references;	   /* logs for its foreign keys (reference_log.h) */
	List *guards;		   /* index_guard.h */
	TriggerDesc *early;	   /* triggers that come before the actions of foreign keys (after_trigger.h) */
	List *outer;		   /* kluster_outer_modifies() */
	HTAB *inner;		   /* inner_changes.h; NULL: none */
	SubTransactionId running_in; /* InvalidSubTransactionId: it has changed all its rows */
	KlusterIdentity *identity;
	struct KlusterCandidates
		*candidates;		  /* of its scan (recheck.h); NULL: the scan locks the rows, or there is none */
	const List *assigned;	  /* attribute numbers, in the order of the plan */
	TupleTableSlot *unlocked; /* for a new row that is checked before its lock; NULL: none is */
	Bitmapset *protected;	  /* kluster_protected_columns(), if it can update rows */
	char *birth;			  /* of the next new row, in MySQL; NULL: it has not moved here */
	KlusterIdentity *stored_key;	 /* for kluster_note_stored(); NULL: the rows are not recorded */
	struct KlusterRowReader *reader; /* stored_row.h; NULL: not needed yet */
	EState *estate;
	ModifyTableState *state; /* NULL for COPY and rows that are routed */
	ModifyTableState *owner; /* the same, but never NULL */
	struct KlusterModify
		*inserter; /* for rows that UPDATE moves into this table while it also updates it; NULL: none */
	struct KlusterModify *mover; /* the same for the rows of ON CONFLICT DO UPDATE */
	bool returns_header;		 /* kluster_returns_header() */
	bool hides_bounds;			 /* of its partition from COPY (insert.c) */
	ExprState *other_bounds;
	bool scans_started;
	bool defers;			  /* changes wait for the end of the statement (deferral.h) */
	bool has_triggers;		  /* they may look at the table, so new rows are not collected */
	bool has_update_triggers; /* AFTER UPDATE ... FOR EACH ROW */
	Oid moved_to;			  /* the partition into which the last row has moved; InvalidOid: it has stayed */
	KlusterRowSet
		*changed; /* rows changed by this statement, when a join or a WITH query can deliver them again */
	MemoryContext scratch;
	dlist_node link; /* among the states with something to do at the end (modify_end.c) */
	MemoryContextCallback forget;
} KlusterModify;

/* `columns`: those that it writes, as KlusterWrittenColumn. */
extern KlusterModify *kluster_new_modify(EState *estate, ResultRelInfo *target, List *columns);

/* Call it before each change, so that the statement does not read its own changes, and earlier ones come first. */
extern void kluster_before_change(KlusterModify *modify);

/* Checks a new or existing row against the policies for row level security. PostgreSQL does so only for its own tables. */
extern void
kluster_check_policies(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *row, WCOKind kind);

/* Checks that PostgreSQL does only for its own tables. */
extern void
kluster_check_row(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *slot, EState *estate);

/* Only NOT NULL and the checks. */
extern void
kluster_check_constraints(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *row, EState *estate);

/* insert.c: prepares the state for INSERT; `plan` is NULL for COPY. */
extern void kluster_prepare_insert(KlusterModify *modify, ModifyTable *plan, ResultRelInfo *target);

/* insert.c: checks the policies and constraints for a new row. */
extern void kluster_check_new_row(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *row);

/* insert.c: gives a row that ON CONFLICT has inserted to transition tables and early triggers. */
extern void kluster_pass_new_row(KlusterModify *modify, ResultRelInfo *target, TupleTableSlot *row);

/* The state for inserts into the table. */
extern KlusterModify *kluster_inserter(ResultRelInfo *target);

/*
 * Sends a single row, not as a part of a batch. Returns 1 if it was stored, 0 if it conflicts with an
 * existing row, which may be `rival`.
 */
extern uint64 kluster_insert_row(KlusterModify *modify, TupleTableSlot *row);

/* The same, but locks the existing row of a conflict, regardless of the key. */
extern uint64 kluster_claim_row(KlusterModify *modify, TupleTableSlot *row);

/* Adds a row for the next function; true if the statement is full. */
extern bool kluster_add_to_attempt(KlusterModify *modify, TupleTableSlot *row);

/* Stores all added rows. If a key refuses one, it stores none and returns false; an existing row is locked then. */
extern bool kluster_attempt_rows(KlusterModify *modify);

/* After an error of that function. */
extern void kluster_forget_attempt(KlusterModify *modify);

/*
 * Sends the collected rows. Returns how many were or will be stored: without possible conflicts, the shard
 * executes the statement in the background (kluster_await_change).
 */
extern uint64 kluster_send_rows(KlusterModify *modify);

/*
 * modify_end.c: adds the state to the list of those that collect rows or write deferrable keys, until its memory is
 * released.
 */
extern void kluster_keep_modify(KlusterModify *modify);

/* The states of other statements that are still updating or deleting rows of this managed table. */
extern List *kluster_outer_modifies(const EState *estate, Oid relid);

/* Call it before the first row is collected. */
extern void kluster_begin_waiting(KlusterModify *modify);

/*
 * Sends the collected rows of all tables of the statement, in the order of their first rows, up to and
 * including those of `last` (NULL: all). The order matters for unique keys.
 */
extern void kluster_send_waiting(EState *estate, KlusterModify *last);

/*
 * Call it before a row is collected. Batches change the order of rows. So this sends those of other parts of the statement that
 * could make a key accept or refuse the row.
 */
extern void kluster_send_interfering(KlusterModify *modify);

/* Sends the rows of all tables, as far as they only wait to be sent together. */
extern void kluster_send_collected(EState *estate);

/* Checks and forgets the written values of keys if they are many. A long statement would otherwise keep all until its end. */
extern void kluster_limit_written_keys(KlusterModify *modify);

/* The same for the rows that an upsert has updated and sent, before a new row ends their journal (sending/journal.h). */
extern void kluster_check_upserted_keys(KlusterModify *modify);

/* Waits until the shards have stored the rows that the statement has sent. */
extern void kluster_await_rows(EState *estate);

/*
 * Sends everything that was deferred to the end of the statement, if there is anything, and waits for the
 * answers. Then checks the deferrable keys, and enforces foreign keys.
 */
extern void kluster_finish_changes(EState *estate);

#endif
