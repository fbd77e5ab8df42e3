/*
 * reference_step.h: the logged changes for one key, and the queries for them, alone or many together.
 */
#ifndef KLUSTER_REFERENCE_STEP_H
#define KLUSTER_REFERENCE_STEP_H

#include "postgres.h"

#include "lib/ilist.h"
#include "nodes/execnodes.h"
#include "utils/tuplestore.h"

#include "constraints/reference_values.h"

/* The changes at one end of one key. */
typedef struct KlusterKeyLog
{
	struct KlusterKeyLogs *statement;
	Oid constraint;
	KlusterReference *reference;
	AttrNumber columns[INDEX_MAX_KEYS]; /* in the changed table */
	TupleDesc table;
	bool meets_triggers; /* AFTER triggers can come between two of its changes */
	MemoryContext context;
	Tuplestorestate *changes; /* NULL: none */
	TupleTableSlot *slot;
	bool has_updates;
	bool has_deletes;
	bool is_off;	 /* nothing is stored, because the key is disabled */
	bool has_ridden; /* reference_ahead.h */

	uint64 count;
	uint64 first_turn; /* of its first and its last change, among those of all logs */
	uint64 last_turn;
	uint64 due;	   /* of these changes: those up to the end of the running turn */
	uint64 passed; /* those up to the present place in the queue */
	uint64 taken;  /* those that are dealt with, which can be more */
	uint64 checked;
	uint64 asked;	 /* by a probe (reference_ahead.h) */
	uint64 awaited;	 /* kluster_await_referencing() */
	uint64 searched; /* their referencing rows were searched in advance ... */
	uint64 cleared;	 /* ... and up to here there were none */

	bool knows_table; /* the referencing one, for the next two */
	bool is_noticed;  /* it has triggers or rules */
	bool may_refuse_null;

	/* Within a turn. */
	bool keeps_order;
	bool has_asked;			 /* for ... */
	KlusterLostValues *lost; /* ... this; NULL: each value goes alone */
} KlusterKeyLog;

/* The logs of a statement, and of the actions that it causes. */
typedef struct KlusterKeyLogs
{
	dlist_node link;
	EState *estate;
	uint64 number; /* is not the last one once a function or trigger has begun a statement with logs */
	List *logs;
	bool has_changes[2]; /* by `at_referenced` */
	MemoryContextCallback forget;

	List *queue;			/* the log of each change that has a turn, in the order of these changes */
	int passed;				/* of the queue */
	List *turns;			/* the number of changes in each; 0 marks where those of the next level begin */
	int taken;				/* of the turns */
	bool is_open;			/* the last turn can get more changes */
	bool has_mark;			/* among the turns to come */
	ResultRelInfo *carrier; /* after_trigger.h; NULL: not needed so far */
	const KlusterReference *acting; /* its action runs now; NULL: none */
	SubTransactionId acting_in;
} KlusterKeyLogs;

extern void kluster_store_change(KlusterKeyLog *log, const KlusterKeyChange *change);

/* Valid until the next call. Never read beyond the end, or changes that are added later would be skipped. */
extern KlusterKeyChange kluster_next_change(KlusterKeyLog *log);

/* The changes that are read between its beginning and its end are read again afterwards. */
extern void kluster_look_ahead(KlusterKeyLog *log, bool begins);

/* Runs the action or the check for the next change, unless it has gone with an earlier one. */
extern void kluster_pass_change(KlusterKeyLog *log);

/* Checks what was not checked in its turn, and empties the log. */
extern void kluster_check_rest(KlusterKeyLog *log);

#endif
