/*
 * worker.h: background processes of the extension, most of which run one task in one database.
 */
#ifndef KLUSTER_WORKER_H
#define KLUSTER_WORKER_H

#include "postgres.h"

/* The database for what concerns the whole server, such as the topology. */
#define KLUSTER_HOME_DATABASE "postgres"

typedef struct KlusterErrand
{
	const char *function; /* of this library, by its name */
	const char *what;	  /* what it is, for lists of processes: "applier" */
	const char *database;
	const void *order; /* its arguments in bgw_extra */
	Size length;	   /* at most BGW_EXTRALEN */
} KlusterErrand;

/*
 * Starts a process and waits for its end. Returns false if no background worker was free; the server's log
 * has a message then.
 */
extern bool kluster_run_worker(const KlusterErrand *errand);

/* The same without waiting. */
extern bool kluster_start_worker(const KlusterErrand *errand);

/* Registers a process that runs as long as the server; called when the module is loaded. */
extern void kluster_register_worker(const char *function, const char *what);

/*
 * Connects a background process to a database as a superuser. Ignores the session settings that the
 * database's owner has chosen, such as a search_path with other operators. Also works if the database is
 * read-only or accepts no connections.
 */
extern void kluster_connect_worker(const char *database);

/* For a worker without a database. Since PostgreSQL 17, this limit for applications would end it too. */
extern void kluster_lift_transaction_timeout(void);

/* The start of a process that works in rounds in KLUSTER_HOME_DATABASE. Its statements wait for no failover. */
extern void kluster_prepare_rounds(pqsigfunc on_termination);

/* For a process that works in rounds: handles signals, and makes `context` empty and current. */
extern void kluster_begin_round(MemoryContext context);

/* Logs why a round has failed, unless the last failure had the same cause. */
extern void kluster_log_once(const char *effect, const char *cause);

#endif
