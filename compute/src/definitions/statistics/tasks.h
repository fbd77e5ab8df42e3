/*
 * tasks.h: carries out the tasks for statistics (read/statistics/activity.h), each in a transaction of the statistics worker.
 *
 * Both functions return false if the tasks must be tried again later.
 */
#ifndef KLUSTER_STATISTICS_TASKS_H
#define KLUSTER_STATISTICS_TASKS_H

#include "postgres.h"

#include "nodes/parsenodes.h"

extern bool kluster_do_table_tasks(Oid relid, int tasks);

/* Compares the tables of the database with those on the metadata server, and orders tasks for them. */
extern bool kluster_do_database_tasks(int tasks);

/* PostgreSQL does this as the owner of the table. */
extern void kluster_analyze_relation(Oid relid);

/* A function of an index can run ANALYZE meanwhile, which would crash. PostgreSQL guards only its own statements against this. */
extern void kluster_refuse_nested_vacuum(const VacuumStmt *statement);

#endif
