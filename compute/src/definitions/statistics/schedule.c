/*
 * schedule.c: decides when tables get new statistics (see schedule.h).
 */
#include "postgres.h"

#include "access/heapam.h"
#include "access/table.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "postmaster/autovacuum.h"
#include "utils/lsyscache.h"
#include "utils/timestamp.h"

#include "base/caught.h"
#include "base/wakeup.h"
#include "cluster/members/members.h"
#include "definitions/log/ddl_shared.h"
#include "definitions/log/ddl_store.h"
#include "definitions/statistics/schedule.h"
#include "definitions/statistics/statistics_worker.h"
#include "definitions/statistics/store.h"
#include "read/statistics/activity.h"
#include "remote/connections/fence.h"
#include "topology/closure.h"

/* All in ms. */
#define ROUND 250
#define NEWS_PAUSE 30000 /* without a wake-up */
#define RETRY_PAUSE 5000
#define RESTING 400		/* without changes; then the count of a table is sent */
#define SETTLED 1000	/* without changes; then a load seems to have ended */
#define FIRST_WAIT 5000 /* for the end of a table's first load */

/* So many changes are worth a sample, however recent the last one is. */
#define LOAD_ROWS 1000

/* The sample of a table with more rows takes about a second, in which it competes with the writers. So it waits for several naps. */
#define LARGE_ROWS 30000
#define LARGE_NAPS 10

/* A compute node keeps changes to itself up to this part of the limit. */
#define SENT_PART 16

/* Nobody counts the changes of a standby cluster. So it compares the sizes of all tables after so many naps. */
#define STANDBY_NAPS 5

#define TABLES_AT_ONCE 500

static bool
is_past(TimestampTz moment, int64 milliseconds, TimestampTz now)
{
	return now - moment >= milliseconds * 1000;
}

/* A busy table that only waits for its time would otherwise cause a write in each round. */
static bool
has_count_to_send(const KlusterActivity *activity, TimestampTz now)
{
	double limit = kluster_change_limit(activity);

	/* The publication resets the count. */
	if (activity->unsent <= limit / SENT_PART ||
		((activity->tasks | activity->begun) & KLUSTER_TO_PUBLISH) != 0)
		return false;
	return activity->sum <= limit || activity->unsent >= Max(limit, LOAD_ROWS) ||
		   is_past(activity->changed_at, RESTING, now);
}

static void
send_counts_of(Oid database, List *activities)
{
	const char *name = get_database_name(database);
	List *tables = NIL;
	ListCell *cell;
	ListCell *each;

	foreach(cell, activities)
	{
		const KlusterActivity *activity = lfirst(cell);
		KlusterStoredTable *table = palloc(sizeof(KlusterStoredTable));

		*table = (KlusterStoredTable){activity->name, activity->unsent};
		tables = lappend(tables, table);
	}
	if (name != NULL)
		kluster_add_stored_changes(name, tables);
	forboth(cell, activities, each, tables)
	{
		const KlusterActivity *sent = lfirst(cell);
		KlusterActivity *activity = kluster_lock_activity(database, sent->relid);

		activity->unsent = Max(0, activity->unsent - sent->unsent);
		activity->sum = ((KlusterStoredTable *) lfirst(each))->changes;
		kluster_unlock_activity();
	}
}

static void
send_counts(void)
{
	List *left = kluster_activities(has_count_to_send);

	while (left != NIL)
	{
		Oid database = ((KlusterActivity *) linitial(left))->database;
		List *batch = NIL;
		List *others = NIL;
		ListCell *cell;

		foreach(cell, left)
			if (((KlusterActivity *) lfirst(cell))->database == database &&
				list_length(batch) < TABLES_AT_ONCE)
				batch = lappend(batch, lfirst(cell));
			else
				others = lappend(others, lfirst(cell));
		send_counts_of(database, batch);
		left = others;
	}
}

/* In ms; for a table that is changed all the time. */
static int64
pause_of_busy(const KlusterActivity *activity)
{
	bool can_wait = activity->analyzed > LARGE_ROWS && activity->sum < activity->analyzed / 2;

	return activity->analyzed < 0 ? FIRST_WAIT
								  : autovacuum_naptime * (int64) 1000 * (can_wait ? LARGE_NAPS : 1);
}

static bool
is_due(const KlusterActivity *activity, TimestampTz now)
{
	if (!OidIsValid(activity->relid) || activity->sum <= kluster_change_limit(activity) ||
		((activity->tasks | activity->begun) & KLUSTER_TO_CHECK) != 0)
		return false;
	if (is_past(activity->changed_at, SETTLED, now))
		return activity->sum >= LOAD_ROWS || is_past(activity->sampled_at, activity->sample_pause, now);
	return is_past(activity->sampled_at, pause_of_busy(activity), now);
}

static void
order_samples(void)
{
	ListCell *cell;

	foreach(cell, kluster_activities(is_due))
	{
		const KlusterActivity *due = lfirst(cell);
		KlusterActivity *activity = kluster_lock_activity(due->database, due->relid);

		activity->tasks |= KLUSTER_TO_CHECK;
		/* The worker reads it again. */
		activity->sum = 0;
		kluster_unlock_activity();
	}
}

static void
look_for_news(void)
{
	ListCell *cell;

	foreach(cell, kluster_stored_databases())
	{
		const KlusterStoredDatabase *stored = lfirst(cell);
		Oid database = get_database_oid(stored->name, true);
		KlusterActivity *activity;

		/* It was dropped by a compute node of an earlier version, unless this node has not created it yet. */
		if (!OidIsValid(database))
		{
			if (kluster_store_newest() <= kluster_ddl_progress().applied &&
				!OidIsValid(get_database_oid(stored->name, true)))
				kluster_delete_stored_database(stored->name);
			continue;
		}
		activity = kluster_lock_activity(database, InvalidOid);
		if (activity->sum != stored->publications)
			activity->tasks |= KLUSTER_TO_LOAD;
		activity->sum = stored->publications;
		kluster_unlock_activity();
	}
}

static void
check_all_databases(void)
{
	Relation catalog = table_open(DatabaseRelationId, AccessShareLock);
	TableScanDesc scan = table_beginscan_catalog(catalog, 0, NULL);
	HeapTuple row;

	while ((row = heap_getnext(scan, ForwardScanDirection)) != NULL)
	{
		Form_pg_database database = (Form_pg_database) GETSTRUCT(row);

		if (database->datallowconn && !database->datistemplate)
			(void) kluster_order_tasks(database->oid, InvalidOid, KLUSTER_TO_CHECK);
	}
	table_endscan(scan);
	table_close(catalog, AccessShareLock);
}

/* Returns false if the metadata server lacks the tables. */
static bool
run_round(TimestampTz now)
{
	static int64 looked_at = 0;
	static uint64 looked_after = 0; /* the entry of the DDL log; a later one may create a database */
	/* It changes at the start of the server, and after a restore. */
	static TimestampTz checked_since = 0;
	static TimestampTz checked_at = 0;
	TimestampTz since = kluster_ddl_progress().following_since;

	if (!kluster_shares_statistics() && !kluster_can_store_statistics())
		return false;
	kluster_begin_sharing_statistics();
	if (looked_at == 0 || (!kluster_is_alone() && (kluster_is_raised(KLUSTER_ON_STATISTICS, looked_at) ||
												   looked_after != kluster_ddl_progress().applied ||
												   kluster_age(looked_at) >= NEWS_PAUSE)))
	{
		int64 begun = kluster_clock();

		looked_after = kluster_ddl_progress().applied;
		look_for_news();
		looked_at = begun;
	}
	if (autovacuum_start_daemon)
	{
		if (checked_since != since ||
			(kluster_is_closed() &&
			 is_past(checked_at, autovacuum_naptime * (int64) 1000 * STANDBY_NAPS, now)))
		{
			check_all_databases();
			checked_at = now;
		}
		checked_since = since;
		send_counts();
		order_samples();
	}
	kluster_start_statistics_worker();
	return true;
}

void
kluster_schedule_statistics(void)
{
	static TimestampTz next = 0;
	TimestampTz now = GetCurrentTimestamp();
	MemoryContext caller = CurrentMemoryContext;
	uint32 held = InterruptHoldoffCount;

	/* The clock may have been set back. */
	if ((now < next && !is_past(now, RETRY_PAUSE + 1, next)) || !kluster_ddl_progress().following ||
		!kluster_is_in_step() || kluster_published_refusal() == KLUSTER_NO_QUERIES)
		return;
	next = TimestampTzPlusMilliseconds(now, RETRY_PAUSE);
	PG_TRY();
	{
		StartTransactionCommand();
		if (run_round(now))
			next = TimestampTzPlusMilliseconds(now, ROUND);
		CommitTransactionCommand();
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(caller);
		EmitErrorReport();
		kluster_dismiss_error(held);
		AbortCurrentTransaction();
	}
	PG_END_TRY();
	MemoryContextSwitchTo(caller);
}
