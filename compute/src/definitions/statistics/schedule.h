/*
 * schedule.h: decides when tables get new statistics.
 *
 * PostgreSQL's autovacuum ignores foreign tables. Here each compute node adds the rows that it has changed to a count on the metadata
 * server. The node that finds the sum above autovacuum's limit takes a sample, and publishes the statistics there. The others notice
 * this and load them. docs/internals/statistics.md has the reasons.
 */
#ifndef KLUSTER_SCHEDULE_H
#define KLUSTER_SCHEDULE_H

#include "postgres.h"

/* For each round of the process that follows the DDL log, outside of a transaction. It waits for no table and raises no error. */
extern void kluster_schedule_statistics(void);

#endif
