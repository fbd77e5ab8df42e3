/*
 * tracking.h: finds the statements of the client among PostgreSQL's events. hooks.c calls all of these functions.
 *
 * A statement has the time of all its messages: parsing, planning and running. Outside of a transaction block it also has the
 * commit. The time in which the session waits for its client does not count. Everything that a statement runs belongs to it.
 */
#ifndef KLUSTER_TRACKING_H
#define KLUSTER_TRACKING_H

#include "postgres.h"

#include "executor/execdesc.h"
#include "parser/parse_node.h"
#include "tcop/cmdtag.h"

/* Defines the parameter and reserves shared memory; called once when the module is loaded. */
extern void kluster_tracking_init(void);

/* After parse analysis. */
extern void kluster_track_parsed(const ParseState *parser);

/* Each of these three returns true if the step is the outermost one of a client's statement. Its end must be reported then. */
extern bool kluster_track_start(QueryDesc *query);
extern bool kluster_track_run(QueryDesc *query, ScanDirection direction);
extern bool kluster_track_finish(const QueryDesc *query);

extern void kluster_track_started(QueryDesc *query);

/* These two are called for inner steps, too. `count`: the rows that were asked for; 0: all. */
extern void kluster_track_ran(QueryDesc *query, uint64 count, bool is_outermost);
extern void kluster_track_finished(QueryDesc *query, bool is_outermost);

/* The same for a utility statement. */
extern bool kluster_track_utility(const PlannedStmt *planned, const char *source);
extern void kluster_track_utility_done(const QueryCompletion *completion);

/* An error leaves the outermost step. */
extern void kluster_track_escape(void);

/* PostgreSQL reports an error, or any other message. */
extern void kluster_track_message(const ErrorData *message);

/* Before the first step of a commit, and after the last step of any transaction. */
extern void kluster_track_commit(void);
extern void kluster_track_transaction_end(bool committed);

#endif
