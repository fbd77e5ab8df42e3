/*
 * estimate.c: the number of rows in a table.
 *
 * PostgreSQL scales the number from the last ANALYZE by the present size of the file. Here the rows are added that this compute node has
 * inserted or deleted since then. Others write too, so now and then one session asks the shard, for all sessions.
 */
#include "postgres.h"

#include <math.h>

#include "miscadmin.h"
#include "postmaster/autovacuum.h"
#include "utils/timestamp.h"

#include "read/deparse.h"
#include "read/statistics/estimate.h"
#include "read/statistics/activity.h"
#include "read/statistics/queries.h"
#include "read/statistics/tally.h"
#include "remote/statements/metadata.h"
#include "table/mirrors.h"

/* In ms. A plan for a table that seems empty can be very bad, so the pauses for such a table begin short. */
#define LONGEST_PAUSE 60000
#define SHORTEST_PAUSE 1000
#define NEARLY_EMPTY 100

/* In ms; the compute node that has changed the table gets the time to take the sample. */
#define CHECK_DELAY 2000

#define LARGEST_ERROR 1.5

double
kluster_rows_at_shard(const KlusterTable *table)
{
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfoString(&sql, "SELECT 1 FROM ");
	kluster_append_table(&sql, table);
	return kluster_estimate_query(kluster_reading_shard(table->shard), sql.data);
}

bool
kluster_has_more_rows(const KlusterTable *table, int64 rows)
{
	uint32 shard = kluster_reading_shard(table->shard);
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfoString(&sql, "SELECT 1 FROM ");
	kluster_append_table(&sql, table);
	appendStringInfo(&sql, " LIMIT " INT64_FORMAT ", 1", rows);
	return kluster_rows(kluster_connection_in_snapshot(shard), sql.data) != NIL;
}

bool
kluster_sizes_differ(double one, double other)
{
	return Max(one, other) > LARGEST_ERROR * Min(one, other) && fabs(one - other) > autovacuum_anl_thresh;
}

/* If the shard only repeats its number, then the sample has known better. */
static void
take_report(KlusterActivity *activity, double rows)
{
	TimestampTz now = GetCurrentTimestamp();
	bool is_news = activity->reported < 0 || kluster_sizes_differ(rows, activity->reported);
	bool has_statistics = activity->analyzed > 0;

	if (!has_statistics || (is_news && kluster_sizes_differ(rows, activity->rows)))
		activity->rows = rows;
	if (is_news && autovacuum_start_daemon && kluster_sizes_differ(rows, Max(activity->analyzed, 0)))
	{
		activity->tasks |= KLUSTER_TO_CHECK;
		activity->not_before = Max(activity->not_before, TimestampTzPlusMilliseconds(now, CHECK_DELAY));
	}
	if (is_news)
		activity->reported = rows;
	activity->ask_pause = has_statistics || rows >= NEARLY_EMPTY
							  ? LONGEST_PAUSE
							  : Min(Max(2 * activity->ask_pause, SHORTEST_PAUSE), LONGEST_PAUSE);
	activity->ask_at = TimestampTzPlusMilliseconds(now, activity->ask_pause);
}

static KlusterActivity *
lock_based(Oid relation, float4 analyzed)
{
	KlusterActivity *activity = kluster_lock_activity(MyDatabaseId, relation);

	if (!activity->has_base || activity->analyzed != analyzed)
		kluster_rebase_activity(activity, analyzed);
	return activity;
}

/* Without the rows that this transaction has added, which are `growth`. */
static double
committed_rows(Oid relation, const KlusterTable *table, double growth)
{
	float4 analyzed = kluster_analyzed_rows(relation);
	KlusterActivity known;
	KlusterActivity *activity;
	double rows;

	if (!kluster_peek_activity(relation, &known) || !known.has_base || known.analyzed != analyzed)
	{
		known = *lock_based(relation, analyzed);
		kluster_unlock_activity();
	}
	if (GetCurrentTimestamp() < known.ask_at)
		return known.rows;
	rows = kluster_rows_at_shard(table) - growth;
	activity = lock_based(relation, analyzed);
	take_report(activity, Max(rows, 0));
	rows = activity->rows;
	kluster_unlock_activity();
	return rows;
}

double
kluster_table_rows(Oid relation, const KlusterTable *table)
{
	KlusterOwnRows own = kluster_own_rows(relation);
	double base = own.base >= 0 ? own.base : committed_rows(relation, table, own.growth);

	return Max(1, base + own.growth);
}
