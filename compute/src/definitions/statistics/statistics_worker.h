/*
 * statistics_worker.h: the background process that carries out the tasks for statistics. A compute node has at most one. It works
 * in one database, and ends when nothing is left to do there.
 */
#ifndef KLUSTER_STATISTICS_WORKER_H
#define KLUSTER_STATISTICS_WORKER_H

#include "postgres.h"

/* Starts it if there is none, and a task is ready. Needs a transaction. */
extern void kluster_start_statistics_worker(void);

/* Has this compute node found the tables for statistics on the metadata server? */
extern bool kluster_shares_statistics(void);
extern void kluster_begin_sharing_statistics(void);

/* Requests shared memory; called once when the module is loaded. */
extern void kluster_statistics_worker_init(void);

#endif
