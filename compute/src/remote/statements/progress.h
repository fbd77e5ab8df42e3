/*
 * progress.h: shows a long DDL statement to the whole cluster.
 *
 * The statement has a row on the metadata server, which it writes once a second, and not before its first second is over. All
 * compute nodes show these rows in kluster.table_changes. The manager starts a job for each, and writes into the row when the job is
 * cancelled. Without a manager there is no such table, and nothing is shown.
 */
#ifndef KLUSTER_PROGRESS_H
#define KLUSTER_PROGRESS_H

#include "postgres.h"

/* If the statement has begun already, only its phase changes. Phases are constant texts. */
extern void kluster_progress_begin(Oid relid, const char *phase);

/* `phase`: NULL for the same. `total`: an estimate; 0 if there is none. */
extern void kluster_progress_report(const char *phase, uint64 done, uint64 total);

/* Reports more rows. */
extern void kluster_progress_add(uint64 rows);

/* Reports another phase, which goes through the rows again. */
extern void kluster_progress_again(const char *phase);

/*
 * Tells that the statement is alive; call it at least every few seconds. Like all reports, it raises an error if the job has ended.
 * Failures of the metadata server are ignored.
 */
extern void kluster_progress_beat(void);

/* Identifies the row. */
extern uint64 kluster_progress_token(void);

/* Asks for a job that gives orders through a mailbox (rewrite_orders.h). False if no manager of the cluster knows such jobs. */
extern bool kluster_progress_request(uint32 mailbox);

/* Why the job cannot help; NULL as long as it may. Raises an error if it was cancelled. */
extern char *kluster_progress_refusal(void);

/* Ends the row of a request that the statement does without. */
extern void kluster_progress_withdraw(void);

/* Call it at the end of each statement that has succeeded. The row of a request stays until the commit. */
extern void kluster_progress_end_statement(void);

/* Call it at the end of a (sub)transaction with this nesting level. Raises no error. */
extern void kluster_progress_end(int level, bool committed);

#endif
