/*
 * script.c: runs DDL on a shard (see script.h).
 */
#include "postgres.h"

#include <errmsg.h>
#include <mysqld_error.h>
#include <poll.h>

#include "miscadmin.h"
#include "storage/proc.h"
#include "utils/timestamp.h"

#include "base/assertion.h"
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
#include "remote/statements/succession.h"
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
is_busy(KlusterConnection *connection, int milliseconds)
{
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), milliseconds);

	return connection->mysql != NULL && connection->waits != 0 &&
		   kluster_wait(connection, connection->waits, until) == MYSQL_WAIT_TIMEOUT && !connection->given_up;
}

static void
begin_attempt(Run *run, const char *sql)
{
	run->begun = GetCurrentTimestamp();
	run->waits_since = 0;
	run->has_worked = false;
	run->is_interrupted = false;
	kluster_send(run->connection, sql, 0);
}

static bool
attempt(Run *run, const char *sql)
{
	begin_attempt(run, sql);
	while (is_busy(run->connection, LOOK_MILLISECONDS))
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

static bool
needs_method(const char *sql)
{
	return begins_with(sql, "ALTER TABLE ") && *kluster_find_outside(sql, "ALGORITHM") == '\0';
}

/* MySQL opens and prepares the table before it refuses INSTANT, which builds no index. */
static size_t
first_method(const char *sql)
{
	return *kluster_find_outside(sql, " ADD KEY ") != '\0' ||
		   *kluster_find_outside(sql, " ADD UNIQUE KEY ") != '\0';
}

static const char *
choose_method(Run *run, const char *sql, size_t method)
{
	run->blocks_writes = methods[method].blocks_writes;
	return needs_method(sql) ? psprintf("%s, %s", sql, methods[method].clauses) : sql;
}

/* After a failure. */
static bool
has_next_method(const Run *run, const char *sql, size_t method)
{
	return needs_method(sql) && method + 1 < lengthof(methods) && refuses_method(run->connection);
}

static void
define(Run *run, const char *sql)
{
	run->patience = PATIENCE_MILLISECONDS;
	run->delayed_since = 0;
	for (size_t i = first_method(sql);; i++)
	{
		const char *text = choose_method(run, sql, i);

		if (execute_patiently(run, text))
			return;
		if (!has_next_method(run, sql, i))
			kluster_fail(run->connection, text);
	}
}

/* The number that it returns, or 0. */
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
begin_session(Run *run)
{
	bool is_lenient = (run->options & KLUSTER_SCRIPT_LENIENT) != 0;

	run->connection = kluster_ddl_connection(run->shard);
	kluster_take_seat(run->connection, KLUSTER_DDL_SEAT,
					  psprintf("SET SESSION lock_wait_timeout = %d, foreign_key_checks = %d, sql_mode = '%s'",
							   kluster_ddl_lock_timeout, (run->options & KLUSTER_SCRIPT_UNCHECKED) == 0,
							   is_lenient ? KLUSTER_LENIENT_MODE : KLUSTER_STRICT_MODE));
}

static void
run_statements(Run *run, const List *statements)
{
	begin_session(run);
	for (int i = 0; i < list_length(statements); i++)
	{
		const char *sql = list_nth(statements, i);

		if (begins_with(sql, "SELECT "))
			i += (run->options & KLUSTER_SCRIPT_FRESH) != 0 ? 0 : ask(run, sql);
		else if (is_definition(sql))
			define(run, sql);
		else
			kluster_execute(run->connection, sql, NULL);
	}
	if ((run->options & KLUSTER_SCRIPT_LENIENT) != 0)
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

static List *
split(const char *script, int options, bool *is_repeatable)
{
	List *statements = NIL;

	*is_repeatable = false;
	for (const char *at = script, *end; *at != '\0'; at = *end == '\0' ? end : end + strlen("; "))
	{
		end = (options & KLUSTER_SCRIPT_WHOLE) != 0 ? at + strlen(at) : kluster_find_outside(at, "; ");
		statements = lappend(statements, pnstrdup(at, end - at));
		*is_repeatable = *is_repeatable || begins_with(at, "SELECT ");
	}
	return statements;
}

static Run *
make_run(uint32 shard, int options)
{
	Run *run = palloc0(sizeof(Run));

	run->shard = shard;
	run->options = options;
	run->watcher.key.purpose = KLUSTER_ANY;
	run->watcher.wait_socket = PGINVALID_SOCKET;
	return run;
}

void
kluster_run_script(uint32 shard, const char *script, int options)
{
	Run *run = make_run(shard, options);
	bool is_repeatable;
	List *statements = split(script, options, &is_repeatable);
	TimestampTz failed = 0;
	int failovers = 0;

	for (;;)
	{
		uint64 version = kluster_topology_version();
		bool has_time = !has_passed(failed, kluster_failover_timeout * 1000L);
		TimestampTz begun = GetCurrentTimestamp();

		run->connection = NULL;
		if (try_statements(run, statements, is_repeatable && has_time && failovers < MOST_FAILOVERS))
			return;
		run->options &= ~KLUSTER_SCRIPT_FRESH;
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

/* The scripts for one shard. */
typedef struct Lane
{
	Run *run;
	List *waiting;
	KlusterScript *script; /* NULL: it has ended */
	bool is_repeatable;
	List *statements; /* the running one, and those after it */
	size_t method;
	TimestampTz looked;
} Lane;

static void
send_statement(Lane *lane)
{
	begin_attempt(lane->run, choose_method(lane->run, linitial(lane->statements), lane->method));
	lane->looked = lane->run->begun;
}

static void
go_on(Lane *lane)
{
	for (;;)
	{
		while (lane->statements != NIL && begins_with(linitial(lane->statements), "SELECT "))
			lane->statements = list_delete_first(lane->statements);
		if (lane->statements != NIL)
			break;
		if (lane->script != NULL)
			lane->script->state = KLUSTER_SCRIPT_DONE;
		lane->script = lane->waiting == NIL ? NULL : linitial(lane->waiting);
		if (lane->script == NULL)
			return;
		lane->waiting = list_delete_first(lane->waiting);
		lane->statements = split(lane->script->text, 0, &lane->is_repeatable);
	}
	lane->method = first_method(linitial(lane->statements));
	lane->run->patience = PATIENCE_MILLISECONDS;
	lane->run->delayed_since = 0;
	send_statement(lane);
}

/* False if the script has failed. */
static bool
take_answer(Lane *lane)
{
	KlusterConnection *connection = lane->run->connection;
	const char *sql = linitial(lane->statements);

	if (kluster_receive(connection, 0))
	{
		lane->statements = list_delete_first(lane->statements);
		go_on(lane);
		return true;
	}
	if (has_next_method(lane->run, sql, lane->method))
	{
		lane->method++;
		send_statement(lane);
		return true;
	}
	/* Nobody knows whether the statement was executed. */
	if (!lane->is_repeatable && !has_missed_lock(lane->run))
		kluster_fail(connection, sql);
	if (connection->mysql != NULL && kluster_error_code(connection) >= CR_MIN_ERROR &&
		kluster_error_code(connection) <= CR_MAX_ERROR)
		kluster_drop(connection);
	lane->script->state = KLUSTER_SCRIPT_FAILED;
	lane->script = NULL;
	return false;
}

/* False if all have ended. is_busy() then attends to interrupts and failovers. */
static bool
await_lanes(const List *lanes, struct pollfd *sockets)
{
	int count = 0;
	const ListCell *cell;

	foreach(cell, lanes)
	{
		const Lane *lane = lfirst(cell);

		if (lane->script == NULL)
			continue;
		if (lane->run->connection->mysql == NULL || lane->run->connection->waits == 0)
			return true;
		sockets[count++] =
			(struct pollfd){.fd = mysql_get_socket(lane->run->connection->mysql), .events = POLLIN};
	}
	if (count > 0)
		(void) poll(sockets, count, LOOK_MILLISECONDS);
	return count > 0;
}

static void
run_lanes(const List *lanes)
{
	struct pollfd *sockets = palloc(sizeof(struct pollfd) * list_length(lanes));
	bool has_failed = false;
	const ListCell *cell;

	foreach(cell, lanes)
		begin_session(((Lane *) lfirst(cell))->run);
	foreach(cell, lanes)
		go_on(lfirst(cell));
	while (await_lanes(lanes, sockets))
		foreach(cell, lanes)
		{
			Lane *lane = lfirst(cell);

			if (has_failed)
				lane->waiting = NIL;
			if (lane->script != NULL && !is_busy(lane->run->connection, 0))
				has_failed = !take_answer(lane) || has_failed;
			else if (lane->script != NULL && has_passed(lane->looked, LOOK_MILLISECONDS))
			{
				look_at_statement(lane->run);
				lane->looked = GetCurrentTimestamp();
			}
		}
}

static List *
add_to_lane(List *lanes, KlusterScript *script, int options)
{
	Lane *lane = NULL;
	ListCell *cell;

	foreach(cell, lanes)
		if (((Lane *) lfirst(cell))->run->shard == script->shard)
			lane = lfirst(cell);
	if (lane == NULL)
	{
		lane = palloc0(sizeof(Lane));
		lane->run = make_run(script->shard, options);
		lanes = lappend(lanes, lane);
	}
	lane->waiting = lappend(lane->waiting, script);
	return lanes;
}

void
kluster_try_scripts(const List *scripts, int options)
{
	List *volatile lanes = NIL;
	const ListCell *cell;

	KLUSTER_ASSERT((options & (KLUSTER_SCRIPT_LENIENT | KLUSTER_SCRIPT_WHOLE)) == 0);
	foreach(cell, scripts)
		if (((KlusterScript *) lfirst(cell))->state == KLUSTER_SCRIPT_NEW)
			lanes = add_to_lane(lanes, lfirst(cell), options);
	PG_TRY();
	{
		run_lanes(lanes);
	}
	PG_FINALLY();
	{
		for (int i = 0; i < list_length(lanes); i++)
			end_run(((Lane *) list_nth(lanes, i))->run);
	}
	PG_END_TRY();
}
