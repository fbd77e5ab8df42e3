/*
 * report.h: what one compute node knows about its processes and their waits.
 */
#ifndef KLUSTER_REPORT_H
#define KLUSTER_REPORT_H

#include "postgres.h"

#include "datatype/timestamp.h"
#include "lib/stringinfo.h"
#include "nodes/pg_list.h"

/* Texts may be NULL, and times 0. */
typedef struct KlusterProcess
{
	int64 pid;
	int64 mark;		   /* see wait_note.h */
	char *transaction; /* its name on the shards */
	int64 has_definitions_lock;

	/* A holder and a parallel worker stand for another process. 0: it stands for itself. */
	int64 owner_node;
	int64 owner_pid;

	/* Its note (wait_note.h). */
	int64 note;
	int64 note_number;
	char *note_text;
	TimestampTz note_since;

	/* Its wait in PostgreSQL's lock manager. */
	char *waits_for;
	char *wait_object;
	TimestampTz wait_start;
	List *blockers; /* pids; 0 for a prepared transaction */

	/* As in pg_stat_activity; only in a report with activity. */
	char *worker; /* its backend_type; NULL for the session of a client */
	char *database;
	char *role;
	char *application;
	char *client;
	char *state;
	char *query;
	TimestampTz backend_start;
	TimestampTz transaction_start;
	TimestampTz query_start;
} KlusterProcess;

typedef struct KlusterReport
{
	char *name; /* of the compute node */
	List *processes;
} KlusterReport;

/* With activity it has the names of tables too, and ends the snapshot that this transaction has of pg_stat_activity. */
extern KlusterReport *kluster_own_report(bool with_activity);

/* What PostgreSQL's own pg_blocking_pids() says. */
extern List *kluster_local_blockers(int pid);

/* The key of an advisory lock, as users give it. The arguments are the last fields of its tag. */
extern char *kluster_advisory_key_text(uint32 high, uint32 low, int form);

/* report_format.c */
extern StringInfo kluster_write_report(KlusterReport *report);
extern KlusterReport *kluster_read_report(StringInfo text);

#endif
