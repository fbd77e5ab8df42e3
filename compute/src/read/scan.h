/*
 * scan.h: execution of scans.
 */
#ifndef KLUSTER_SCAN_H
#define KLUSTER_SCAN_H

#include "postgres.h"

#include "lib/ilist.h"
#include "nodes/execnodes.h"
#include "utils/resowner.h"

#include "base/compat.h"
#include "read/expressions/reliance.h"
#include "read/expressions/surroundings.h"
#include "read/locking/candidates.h"
#include "remote/connection.h"
#include "read/aggregate_result.h"
#include "read/query_text.h"
#include "read/system_column.h"

typedef struct KlusterScan
{
	KlusterQuery *query;
	bool is_one_row;
	uint32 shard;
	List *relids; /* of the tables that it reads */
	KlusterCtidSpacing ctids;
	KlusterAccess access;
	int fields; /* attributes that the rows fill */
	AttrNumber *attributes;
	KlusterResultKind *kinds; /* how the attribute is made of fields of the row */
	KlusterCodec **codecs;	  /* NULL for the row's number, which becomes its ctid, and for its stamps */
	KlusterResult *result;	  /* NULL: not started */
	MemoryContext context;	  /* of the result */
	int level;				  /* of the subtransaction that its statement belongs to */
	ResourceOwner owner;	  /* of its statement */
	KlusterSurroundings surroundings; /* in which its statement has begun */
	bool is_early;				/* it has started before anybody asked for a row, and nobody has since */
	KlusterReliance values;		/* of the values that it had then, which can be computed again ... */
	KlusterReliance subqueries; /* ... except for the results of subqueries */
	bool awaits_reader;			/* of its cursor, on whom its values depend */
	bool done;
	bool has_query_begun;	/* a scan of its query has asked for a connection (consistent_read.h) */
	bool knows_own_changes; /* it is known whether ... */
	bool
		needs_own_changes; /* ... it must see changes of its transaction, which no snapshot of a statement has */
	bool avoids_snapshot;			  /* of its caller, which does not have its table */
	bool has_ended;					  /* and will not run again */
	bool depends;					  /* on values of other rows */
	bool repeats;					  /* may run again, with other values or the same */
	bool may_follow_wait;			  /* its query can start scans after it has waited for a row */
	KlusterCandidates *candidates;	  /* rows that are locked later; NULL: none are */
	struct KlusterLongOrder *order;	  /* completes the order of the shard; NULL: it is exact */
	struct KlusterLookups *lookups;	  /* NULL: it sends a statement whenever it runs (joins/lookups.h) */
	struct KlusterMeter *meter;		  /* NULL: EXPLAIN ANALYZE does not run it */
	struct KlusterPortions *portions; /* NULL: it sends one statement (indexes/portions.h) */
	bool shows_version;				  /* as xmin */
	bool is_async;					  /* does not wait for rows ... */
	bool later;						  /* ... but says that they come later */
	struct KlusterTurn *turn;		  /* on its connection, among the scans of an Append (async.c) */
	MergeAppendState *merge;		  /* with whose other scans it starts (siblings/siblings.h); NULL: none */
	bool is_ahead;					  /* it is being started without waiting for the shard */
	const List *siblings; /* with itself: the scans with which it can share a request; NIL: none */
	struct KlusterPartQuery
		*collected; /* takes its next statement, which is then not sent; NULL: none does */

	/* Entry in the list of this backend's scans. */
	dlist_node link;
	ForeignScanState *node;
	MemoryContextCallback forget;
} KlusterScan;

extern void kluster_begin_scan(ForeignScanState *node, int flags);
extern TupleTableSlot *kluster_iterate_scan(ForeignScanState *node);
extern void kluster_rescan(ForeignScanState *node);
extern void kluster_end_scan(ForeignScanState *node);
extern void kluster_explain_scan(ForeignScanState *node, ExplainState *explain);

/* `indexes`: OIDs. */
extern void kluster_explain_indexes(const List *indexes, ExplainState *explain);

/*
 * Call it before a statement changes rows of a table. Starts all scans that have not started, including those of
 * cursors and of outer statements, so that they do not see the changes. (If another statement uses the same
 * connection, the remaining rows of the earlier one are stored locally.) Returns true if scans of the
 * statement run again or depend on values of other rows: then its changes must be deferred to its end
 * (deferral.h).
 */
extern bool kluster_start_scans(EState *estate, Oid relid);

/*
 * For a statement whose subqueries can change rows: a scan that needs the value of a subquery starts only when it is read.
 * kluster_start_scans() would otherwise run the subquery that has called it.
 */
extern void kluster_await_parameters(EState *estate);

/* Sends the statement of a scan whose rows will be needed soon, if it can be sent now. */
extern void kluster_start_ahead(KlusterScan *scan);

/* Starts the scans of a statement that have not started, and that need no value of another part of the statement. */
extern void kluster_start_plain_scans(EState *estate);

/*
 * Call it when a cursor is opened. Starts its independent scans, so that it returns the rows of this moment.
 * If `is_reader_known` is false, those that depend on the reader wait for another call.
 */
extern void kluster_open_cursor(EState *estate, bool is_reader_known);

/* Does the statement lock rows while it reads them? */
extern bool kluster_locks_rows(EState *estate);

/* Does it read one of these tables again during its execution? */
extern bool kluster_repeats_scans(EState *estate, const List *relids);

/* Does this part of a plan have a scan that can run again? */
extern bool kluster_has_repeated_scan(PlanState *node);

/* The scans that outlast a subtransaction belong to the outer one. Those of a SQL function in a cursor also outlast a rollback. */
extern void kluster_end_scan_level(int level);

/* For a scan whose rows nobody will ask for, while its statement goes on. */
extern void kluster_abandon_scan(KlusterScan *scan);

/* With the current values and key filters (joins/key_filter.h). NULL if these leave no row; never for a scan in portions. */
extern const char *kluster_statement_of_scan(const KlusterScan *scan);

/* For portions: sends a statement instead of the last one, and reads its rows. */
extern void kluster_send_scan(KlusterScan *scan, const char *sql);

/* Instead, for the first portion: gets it together with those of the coming runs (joins/lookups.h). False if it cannot. */
struct KlusterRanges;
extern bool kluster_look_up_portion(KlusterScan *scan, const struct KlusterRanges *ranges);
extern bool kluster_fetch_scan(KlusterScan *scan, char ***values, unsigned long **lengths);

/* Lets scans in portions read their rest before these tables change; NIL: before the snapshots of a query end. */
extern void kluster_complete_scans(const List *changed);

/* Fills a slot from a row. */
extern void kluster_fill_slot(KlusterScan *scan, TupleTableSlot *slot, char **values, unsigned long *lengths);

/* All scans (KlusterScan) of the statement. */
extern List *kluster_scans_of(EState *estate);

/* NULL if the node is no scan on a shard. */
extern KlusterScan *kluster_scan_in(const PlanState *node);

/* The scan of a table of the statement. */
extern ForeignScanState *kluster_scan_of(EState *estate, Index table);

#endif
