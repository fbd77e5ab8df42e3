/*
 * metadata.h: single statements on the metadata server, which are repeated after a conflict or a failover (contention.h).
 */
#ifndef KLUSTER_METADATA_H
#define KLUSTER_METADATA_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "remote/connection.h"

/* The quoted name of a table in the metadata database. */
extern char *kluster_metadata_table(const char *name);

/* The same for the DDL log of this cluster. */
extern char *kluster_ddl_log_table(void);

/* A string literal; NULL gives NULL. */
extern char *kluster_literal(const char *value);

/* A number in an answer; NULL gives 0. */
extern uint64 kluster_number_of(const char *value);

/* All rows of a query, each as an array of its values. It is not repeated. */
extern List *kluster_rows(KlusterConnection *connection, const char *sql);

/* The first value of a query's only row; NULL without a row. It is not repeated. */
extern char *kluster_value(KlusterConnection *connection, const char *sql);

/*
 * These must not be used within a MySQL transaction, because they may use a new session and may execute the statement several
 * times. kluster_metadata_execute() returns the number of rows that matched.
 */
extern uint64 kluster_metadata_execute(const char *sql);
extern List *kluster_metadata_rows(const char *sql);
extern char *kluster_metadata_value(const char *sql);
extern uint64 kluster_metadata_number(const char *sql);

/* Tells the manager that a request was committed. A failure does no harm: the manager also polls, and earlier ones only do that. */
extern void kluster_wake_manager(void);

/* Can this compute node use the table or view? An earlier manager has not created it, or has not granted it. */
extern bool kluster_metadata_has(const char *name);

/* Call it with true before taking a user lock, and with false after releasing all. The end of the transaction does the latter. */
extern void kluster_keep_metadata_session(bool keeps);

#endif
