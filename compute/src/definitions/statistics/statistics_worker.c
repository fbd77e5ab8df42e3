/*
 * statistics_worker.c: the background process for statistics (see statistics_worker.h).
 *
 * Tasks are postponed before they begin, and removed when they have ended well. So the process may end at any moment, and does after
 * each error.
 */
#include "postgres.h"

#include "access/xact.h"
#include "commands/dbcommands.h"
#include "commands/extension.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/shmem.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/timestamp.h"

#include "base/caught.h"
#include "base/compat.h"
#include "base/shared_memory.h"
#include "base/worker.h"
#include "definitions/statistics/statistics_worker.h"
#include "definitions/statistics/tasks.h"
#include "definitions/statistics/yielding.h"
#include "read/statistics/analyze.h"
#include "read/statistics/activity.h"

#define NAME "kluster statistics worker"

/* In ms; then the other databases get their turn. */
#define TURN 3000

extern PGDLLEXPORT void kluster_statistics_worker_main(Datum argument);

/* Must fit into bgw_extra. */
typedef struct Order
{
	Oid database;
	char name[NAMEDATALEN];
} Order;

typedef struct Shared
{
	pg_atomic_uint32 pid; /* 0: there is no worker */
	volatile bool is_sharing;
} Shared;

static Shared *shared = NULL;
static Order order;
static bool is_connected = false;

static void
begin(void)
{
	bool found;

	shared = ShmemInitStruct(NAME, sizeof(Shared), &found);
	if (found)
		return;
	pg_atomic_init_u32(&shared->pid, 0);
	shared->is_sharing = false;
}

void
kluster_statistics_worker_init(void)
{
	kluster_share(sizeof(Shared), NULL, begin);
}

bool
kluster_shares_statistics(void)
{
	return shared->is_sharing;
}

void
kluster_begin_sharing_statistics(void)
{
	shared->is_sharing = true;
}

static bool
is_ready(const KlusterActivity *activity, TimestampTz now)
{
	return (activity->tasks | activity->begun) != 0 && activity->not_before <= now;
}

static bool
is_ready_here(const KlusterActivity *activity, TimestampTz now)
{
	return activity->database == order.database && is_ready(activity, now);
}

/* Returns the tasks. */
static int
begin_tasks(Oid database, Oid relid)
{
	KlusterActivity *activity = kluster_lock_activity(database, relid);
	int tasks = activity->begun | activity->tasks;

	activity->begun = tasks;
	activity->tasks = 0;
	activity->retry_pause = kluster_longer_pause(activity->retry_pause);
	activity->not_before = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), activity->retry_pause);
	kluster_unlock_activity();
	return tasks;
}

static void
end_tasks(Oid relid)
{
	KlusterActivity *activity = kluster_lock_activity(MyDatabaseId, relid);

	activity->begun = activity->retry_pause = 0;
	activity->not_before = 0;
	kluster_unlock_activity();
}

static void
postpone_all(void)
{
	ListCell *cell;

	foreach(cell, kluster_activities(is_ready_here))
		(void) begin_tasks(order.database, ((KlusterActivity *) lfirst(cell))->relid);
}

void
kluster_start_statistics_worker(void)
{
	static Oid last = InvalidOid;
	KlusterErrand errand = {.function = "kluster_statistics_worker_main",
							.what = "statistics worker",
							.database = order.name,
							.order = &order,
							.length = sizeof(order)};
	ListCell *cell;

	order.database = InvalidOid;
	foreach(cell, pg_atomic_read_u32(&shared->pid) == 0 ? kluster_activities(is_ready) : NIL)
	{
		const KlusterActivity *activity = lfirst(cell);
		const char *name = get_database_name(activity->database);

		if (name == NULL)
			kluster_forget_activity(activity->database, activity->relid);
		/* The next one after the last, in a circle. */
		else if (!OidIsValid(order.database) || activity->database - last - 1 < order.database - last - 1)
		{
			order.database = activity->database;
			strlcpy(order.name, name, NAMEDATALEN);
		}
	}
	if (!OidIsValid(order.database))
		return;
	last = order.database;
	if (!kluster_start_worker(&errand))
		postpone_all();
}

static void
leave(int code, Datum argument)
{
	LWLockReleaseAll();
	if (!is_connected)
		postpone_all();
	pg_atomic_write_u32(&shared->pid, 0);
}

static void
name_table(void *name)
{
	errcontext("statistics of %s in database \"%s\"", (char *) name, order.name);
}

static char *
label_of(Oid relid)
{
	char *schema = get_namespace_name(get_rel_namespace(relid));
	char *table = get_rel_name(relid);

	return schema == NULL || table == NULL ? "the tables" : quote_qualified_identifier(schema, table);
}

static void
work_on(Oid relid)
{
	int tasks = begin_tasks(MyDatabaseId, relid);
	ErrorContextCallback context = {.previous = error_context_stack, .callback = name_table};
	bool is_done = true;

	SetCurrentStatementStartTimestamp();
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	context.arg = label_of(relid);
	pgstat_report_activity(STATE_RUNNING, psprintf("statistics of %s", (char *) context.arg));
	error_context_stack = &context;
	if (OidIsValid(get_extension_oid("kluster", true)))
		is_done = OidIsValid(relid) ? kluster_do_table_tasks(relid, tasks) : kluster_do_database_tasks(tasks);
	error_context_stack = context.previous;
	kluster_stop_watching_locks();
	PopActiveSnapshot();
	CommitTransactionCommand();
	if (is_done)
		end_tasks(relid);
}

/* Tasks that have failed come last, and among the others those of tables in use come first. */
static int
by_urgency(const ListCell *first, const ListCell *second)
{
	const KlusterActivity *one = lfirst(first);
	const KlusterActivity *other = lfirst(second);

	if (one->retry_pause != other->retry_pause)
		return one->retry_pause < other->retry_pause ? -1 : 1;
	return (one->changed_at < other->changed_at) - (one->changed_at > other->changed_at);
}

static void
work(void)
{
	TimestampTz end = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), TURN);
	List *ready;
	ListCell *cell;

	do
	{
		MemoryContextSwitchTo(TopMemoryContext);
		ready = kluster_activities(is_ready_here);
		list_sort(ready, by_urgency);
		foreach(cell, ready)
			if (GetCurrentTimestamp() < end)
				work_on(((KlusterActivity *) lfirst(cell))->relid);
	} while (ready != NIL && GetCurrentTimestamp() < end);
}

void
kluster_statistics_worker_main(Datum argument)
{
	static const char *const settings[][2] = {
		/* The tasks are repeated. */
		{"kluster.failover_timeout", "0"},
		{"synchronous_commit", "off"},
		/* All compute nodes must read the texts of values alike. */
		{"DateStyle", "ISO"},
		{"IntervalStyle", "postgres"},
		{"extra_float_digits", "3"},
		{"lc_monetary", "C"},
		{"array_nulls", "on"},
		{"xmloption", "content"},
		{"quote_all_identifiers", "off"},
	};
	uint32 nobody = 0;

	memcpy(&order, MyBgworkerEntry->bgw_extra, sizeof(order));
	if (!pg_atomic_compare_exchange_u32(&shared->pid, &nobody, MyProcPid))
		return;
	before_shmem_exit(leave, (Datum) 0);
	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	kluster_connect_worker(order.name);
	if (MyDatabaseId != order.database)
		return;
	is_connected = true;
	for (size_t i = 0; i < lengthof(settings); i++)
		SetConfigOption(settings[i][0], settings[i][1], PGC_SUSET, PGC_S_OVERRIDE);
	kluster_analyzes_in_background = true;
	kluster_begin_yielding();
	PG_TRY();
	{
		work();
	}
	PG_CATCH();
	{
		kluster_stop_watching_locks();
		/* It has given way, which is no failure. */
		if (geterrcode() != ERRCODE_QUERY_CANCELED && geterrcode() != ERRCODE_LOCK_NOT_AVAILABLE)
			PG_RE_THROW();
		MemoryContextSwitchTo(TopMemoryContext);
		kluster_dismiss_error(0);
		AbortOutOfAnyTransaction();
	}
	PG_END_TRY();
}
