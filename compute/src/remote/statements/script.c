/*
 * script.c: runs DDL on a shard (see script.h).
 */
#include "postgres.h"

#include <mysqld_error.h>

#include "miscadmin.h"
#include "storage/proc.h"
#include "utils/timestamp.h"

#include "base/caught.h"
#include "base/ddl_settings.h"
#include "base/quote.h"
#include "base/settings.h"
#include "base/wait_note.h"
#include "remote/connections/connect.h"
#include "remote/connections/failure.h"
#include "remote/connections/wait.h"
#include "remote/connections/wire.h"
#include "remote/statements/progress.h"
#include "remote/statements/script.h"
#include "topology/topology.h"

/* All in ms. Between two questions for the state of a statement. */
#define LOOK_MILLISECONDS 20

/* For the answer. A failover is not noticed meanwhile. */
#define ANSWER_MILLISECONDS 1000

/* How long a statement may be seen waiting for a metadata lock. lock_wait_timeout cannot be less than a second. */
#define PATIENCE_MILLISECONDS 60

/* After an interrupted attempt, and before a script starts again. */
#define PAUSE_MILLISECONDS 200

/* A statement that has worked for so long has had its first lock. */
#define WORK_MILLISECONDS 200

/* The client is told when MySQL keeps writers out for so long. */
#define NOTICE_MILLISECONDS 1000

#define MOST_FAILOVERS 5

/* MySQL errors that refuse an ALGORITHM or LOCK. Some later ones only say so in their text. */
#define NOT_SUPPORTED 1845
#define NOT_SUPPORTED_BECAUSE 1846

/* InnoDB refuses INSTANT until the table is rebuilt: its dropped columns still count for these limits. */
#define NO_MORE_ROW_VERSIONS 4092
#define INSTANT_ROW_IS_TOO_LARGE 4157
#define TOO_MANY_INSTANT_COLUMNS 4158

static const struct
{
	const char *clauses;
	bool blocks_writes;
} methods[] = {
	{"ALGORITHM = INSTANT, LOCK = DEFAULT", false},
	{"ALGORITHM = INPLACE, LOCK = NONE", false},
	{"ALGORITHM = INPLACE, LOCK = SHARED", true},
	{"ALGORITHM = COPY, LOCK = SHARED", true},
};

typedef struct Run
{
	uint32 shard;
	int options;
	KlusterConnection *connection;
	KlusterConnection watcher; /* opened when a statement takes longer */

	/* Of the current statement. */
	bool blocks_writes;
	long patience;
	TimestampTz delayed_since; /* 0: it has not waited for a lock since it last worked */

	/* Of its current attempt. */
	TimestampTz begun;
	TimestampTz waits_since; /* 0: it does not wait for a lock */
	bool has_worked;
	bool is_interrupted;
} Run;

static bool
begins_with(const char *sql, const char *word)
{
	return strncmp(sql, word, strlen(word)) == 0;
}

/* Does MySQL execute the statement as a transaction of its own, so that it can be repeated alone? */
static bool
is_definition(const char *sql)
{
	static const char *const verbs[] = {"ALTER ", "CREATE ", "DROP ", "RENAME ", "TRUNCATE ", "LOCK "};

	for (size_t i = 0; i < lengthof(verbs); i++)
		if (begins_with(sql, verbs[i]))
			return true;
	return false;
}

static bool
has_passed(TimestampTz since, long milliseconds)
{
	return since != 0 && TimestampDifferenceMilliseconds(since, GetCurrentTimestamp()) >= milliseconds;
}

static bool
is_overdue(const Run *run)
{
	if (LockTimeout > 0 && (run->options & KLUSTER_SCRIPT_CLEANUP) == 0 &&
		has_passed(run->delayed_since, LockTimeout))
		return true;
	return has_passed(run->delayed_since, kluster_ddl_lock_timeout * 1000L);
}

/* Executes a statement that ends with the id of the script's session, on a second connection. False on failure. */
static bool
about_session(Run *run, const char *beginning)
{
	KlusterConnection *watcher = &run->watcher;
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), ANSWER_MILLISECONDS);
	char *sql = psprintf("%s %lu", beginning, mysql_thread_id(run->connection->mysql));
	bool done;

	watcher->label = run->connection->label;
	watcher->host = run->connection->host;
	watcher->port = run->connection->port;
	watcher->user = run->connection->user;
	watcher->password = run->connection->password;
	done = (watcher->mysql != NULL || kluster_connect(watcher, until)) &&
		   kluster_try_execute(watcher, sql, until);
	if (!done)
		kluster_drop(watcher);
	pfree(sql);
	return done;
}

static bool
waits_for_lock(Run *run)
{
	return about_session(run, "SELECT 1 INTO @waits FROM information_schema.PROCESSLIST"
							  " WHERE STATE LIKE 'Waiting for % metadata lock' AND ID =") &&
		   mysql_affected_rows(run->watcher.mysql) == 1;
}

static bool
interrupt(Run *run)
{
	return about_session(run, "KILL QUERY");
}

static void
note_work(Run *run)
{
	run->waits_since = 0;
	if (has_passed(run->begun, WORK_MILLISECONDS))
	{
		kluster_end_wait();
		run->has_worked = true;
		run->delayed_since = 0;
	}
	if (!run->blocks_writes || !has_passed(run->begun, NOTICE_MILLISECONDS))
		return;
	run->blocks_writes = false;
	ereport(NOTICE,
			(errmsg("shard %u can make this change only while writes to the table wait", run->shard)));
}

static void
look_at_statement(Run *run)
{
	if ((run->options & KLUSTER_SCRIPT_CLEANUP) == 0)
		kluster_progress_beat();
	if (run->is_interrupted)
		return;
	if (!waits_for_lock(run))
	{
		note_work(run);
		return;
	}
	if (run->waits_since == 0)
		run->waits_since = GetCurrentTimestamp();
	if (run->delayed_since == 0)
		run->delayed_since = run->waits_since;
	if (has_passed(run->waits_since, run->patience) || is_overdue(run))
		run->is_interrupted = interrupt(run);
}

static bool
is_busy(KlusterConnection *connection)
{
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), LOOK_MILLISECONDS);

	return connection->mysql != NULL && connection->waits != 0 &&
		   kluster_wait(connection, connection->waits, until) == MYSQL_WAIT_TIMEOUT && !connection->given_up;
}

static bool
attempt(Run *run, const char *sql)
{
	run->begun = GetCurrentTimestamp();
	run->waits_since = 0;
	run->has_worked = false;
	run->is_interrupted = false;
	kluster_send(run->connection, sql, 0);
	while (is_busy(run->connection))
		look_at_statement(run);
	return kluster_receive(run->connection, 0);
}

static bool
has_missed_lock(const Run *run)
{
	unsigned int code = kluster_error_code(run->connection);

	return code == ER_LOCK_DEADLOCK || (code == ER_QUERY_INTERRUPTED && run->is_interrupted);
}

/* Repeats the statement until it gets its locks. False if it fails for another reason. */
static bool
execute_patiently(Run *run, const char *sql)
{
	TimestampTz begun = GetCurrentTimestamp();

	while (!attempt(run, sql))
	{
		if (!has_missed_lock(run))
		{
			kluster_end_wait();
			return false;
		}
		if (run->delayed_since == 0)
			run->delayed_since = GetCurrentTimestamp();
		/* A build needs the lock again at its end, and is lost without it. So the next one waits longer. */
		if (run->has_worked)
			run->patience *= 2;
		if (is_overdue(run) || run->patience > kluster_ddl_lock_timeout * 1000L)
			ereport(ERROR,
					(errcode(ERRCODE_LOCK_NOT_AVAILABLE), errmsg("canceling statement due to lock timeout"),
					 errdetail_log("%s: a transaction still uses the table after %ld ms. Statement: %s",
								   run->connection->label,
								   TimestampDifferenceMilliseconds(begun, GetCurrentTimestamp()), sql)));
		kluster_note_wait(KLUSTER_FOR_SHARD_TABLE, run->shard, sql);
		pg_usleep(PAUSE_MILLISECONDS * 1000L);
		CHECK_FOR_INTERRUPTS();
	}
	kluster_end_wait();
	return true;
}

static bool
refuses_method(KlusterConnection *connection)
{
	unsigned int code = kluster_error_code(connection);

	return code == NOT_SUPPORTED || code == NOT_SUPPORTED_BECAUSE || code == NO_MORE_ROW_VERSIONS ||
		   code == INSTANT_ROW_IS_TOO_LARGE || code == TOO_MANY_INSTANT_COLUMNS ||
		   (connection->mysql != NULL && code != ER_DUP_ENTRY &&
			strstr(mysql_error(connection->mysql), "ALGORITHM=COPY/INPLACE") != NULL);
}

static void
define(Run *run, const char *sql)
{
	bool needs_method = begins_with(sql, "ALTER TABLE ") && *kluster_find_outside(sql, "ALGORITHM") == '\0';

	run->patience = PATIENCE_MILLISECONDS;
	run->delayed_since = 0;
	for (size_t i = 0;; i++)
	{
		const char *text = needs_method ? psprintf("%s, %s", sql, methods[i].clauses) : sql;

		run->blocks_writes = methods[i].blocks_writes;
		if (execute_patiently(run, text))
			return;
		if (!needs_method || i + 1 == lengthof(methods) || !refuses_method(run->connection))
			kluster_fail(run->connection, text);
	}
}

/* The number of statements to skip. */
static int
ask(const Run *run, const char *question)
{
	KlusterResult *result = kluster_query(run->connection, question);
	char **values;
	unsigned long *lengths;
	int skipped = 0;

	while (kluster_fetch(result, &values, &lengths))
		skipped = values[0] == NULL ? 0 : atoi(values[0]);
	kluster_close(result);
	return skipped;
}

static void
run_statements(Run *run, const List *statements)
{
	bool is_lenient = (run->options & KLUSTER_SCRIPT_LENIENT) != 0;

	run->connection = kluster_ddl_connection(run->shard);
	kluster_execute(run->connection,
					psprintf("SET SESSION lock_wait_timeout = %d, foreign_key_checks = %d, sql_mode = '%s'",
							 kluster_ddl_lock_timeout, (run->options & KLUSTER_SCRIPT_UNCHECKED) == 0,
							 is_lenient ? KLUSTER_LENIENT_MODE : KLUSTER_STRICT_MODE),
					NULL);
	for (int i = 0; i < list_length(statements); i++)
	{
		const char *sql = list_nth(statements, i);

		if (begins_with(sql, "SELECT "))
			i += ask(run, sql);
		else if (is_definition(sql))
			define(run, sql);
		else
			kluster_execute(run->connection, sql, NULL);
	}
	if (is_lenient)
		kluster_execute(run->connection, "SET SESSION sql_mode = '" KLUSTER_STRICT_MODE "'", NULL);
}

/* MySQL would continue with a statement whose client has been cancelled. */
static void
end_run(Run *run)
{
	HOLD_INTERRUPTS();
	if (run->connection != NULL && run->connection->mysql != NULL && run->connection->in_reply)
	{
		/* It may have been cancelled within its own statement. */
		kluster_drop(&run->watcher);
		(void) interrupt(run);
	}
	kluster_drop(&run->watcher);
	RESUME_INTERRUPTS();
}

/* False if the primary was lost and the script `may_fail`. */
static bool
try_statements(Run *run, const List *statements, bool may_fail)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;
	volatile bool done = true;

	PG_TRY();
	{
		run_statements(run, statements);
	}
	PG_CATCH();
	{
		int state = geterrcode();

		MemoryContextSwitchTo(caller);
		end_run(run);
		/* kluster_ddl_connection() has waited for a primary itself. */
		if (!may_fail || run->connection == NULL ||
			(ERRCODE_TO_CATEGORY(state) != ERRCODE_CONNECTION_EXCEPTION &&
			 state != ERRCODE_READ_ONLY_SQL_TRANSACTION))
			PG_RE_THROW();
		kluster_dismiss_error(held);
		done = false;
	}
	PG_END_TRY();
	kluster_drop(&run->watcher);
	return done;
}

void
kluster_run_script(uint32 shard, const char *script, int options)
{
	Run *run = palloc0(sizeof(Run));
	List *statements = NIL;
	bool is_repeatable = false;
	TimestampTz failed = 0;
	int failovers = 0;

	for (const char *at = script, *end; *at != '\0'; at = *end == '\0' ? end : end + strlen("; "))
	{
		end = (options & KLUSTER_SCRIPT_WHOLE) != 0 ? at + strlen(at) : kluster_find_outside(at, "; ");
		statements = lappend(statements, pnstrdup(at, end - at));
		is_repeatable = is_repeatable || begins_with(at, "SELECT ");
	}
	run->shard = shard;
	run->options = options;
	run->watcher.key.purpose = KLUSTER_ANY;
	run->watcher.wait_socket = PGINVALID_SOCKET;
	for (;;)
	{
		uint64 version = kluster_topology_version();
		bool has_time = !has_passed(failed, kluster_failover_timeout * 1000L);
		TimestampTz begun = GetCurrentTimestamp();

		run->connection = NULL;
		if (try_statements(run, statements, is_repeatable && has_time && failovers < MOST_FAILOVERS))
			return;
		/* A server that refuses at once is still the same failure. */
		if (failed == 0 || has_passed(begun, WORK_MILLISECONDS))
		{
			failed = GetCurrentTimestamp();
			failovers++;
		}
		kluster_drop(run->connection);
		kluster_await_topology(version, PAUSE_MILLISECONDS);
	}
}
