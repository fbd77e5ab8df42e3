/*
 * statement.h: executes statements. connection.h has the usual functions for this.
 */
#ifndef KLUSTER_STATEMENT_H
#define KLUSTER_STATEMENT_H

#include "remote/connection.h"

#include "nodes/pg_list.h"

/*
 * Like kluster_execute(), but returns false after an error that `is_expected` (may be NULL) accepts. That must be one
 * after which the transaction is as it was before. Call kluster_fail() to raise the error.
 */
extern bool kluster_execute_unless(KlusterConnection *connection, const char *sql, uint64 *affected,
								   bool (*is_expected)(KlusterConnection *));

/* For `is_expected`: NOWAIT has met a lock. */
extern bool kluster_is_lock_refused(KlusterConnection *connection);

/* Like kluster_execute_unless(), for a text that footprint.h cannot read. `effect`: a single statement that would change the same rows. */
extern bool kluster_execute_as(KlusterConnection *connection, const char *sql, const char *effect,
							   uint64 *affected, bool (*is_expected)(KlusterConnection *));

/* The same for a change, followed by a query for one row of truth values. These are in `connection->truths` afterwards. */
extern bool
kluster_execute_and_ask(KlusterConnection *connection, const char *sql, const char *effect, const char *query,
						uint64 *affected, bool (*is_expected)(KlusterConnection *));

/* Like kluster_query_start(). `is_question`: see kluster_is_refused(). */
extern KlusterResult *
kluster_query_start_as(KlusterConnection *connection, const char *sql, int level, bool is_question);

/* A query for one row of truth values. */
typedef struct KlusterQuestion
{
	KlusterConnection *connection;
	const char *query;
	bool is_refused; /* NOWAIT has met a lock, so there is no answer */
	uint64 truths;
} KlusterQuestion;

/* together.c: sends all KlusterQuestions, and then reads their answers. */
extern void kluster_ask_together(const List *questions);

#endif
