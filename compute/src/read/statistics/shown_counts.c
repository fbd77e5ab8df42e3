/*
 * shown_counts.c: the counters of pg_stat_user_tables (see shown_counts.h).
 */
#include "postgres.h"

#include "miscadmin.h"
#include "pgstat.h"
#include "utils/pgstat_internal.h"
#include "utils/timestamp.h"

#include "base/compat.h"
#include "read/statistics/shown_counts.h"

static PgStat_StatTabEntry *
lock_counters(Oid relid, PgStat_EntryRef **entry)
{
	*entry = pgstat_get_entry_ref_locked(PGSTAT_KIND_RELATION, MyDatabaseId, relid, false);
	return &((PgStatShared_Relation *) (*entry)->shared_stats)->stats;
}

void
kluster_show_changes(Oid relid, const KlusterShownChanges *changes, int64 unanalyzed, KlusterOwnRows rows)
{
	PgStat_EntryRef *entry;
	PgStat_StatTabEntry *counters;

	if (!pgstat_track_counts)
		return;
	counters = lock_counters(relid, &entry);
	counters->tuples_inserted += changes->inserted;
	counters->tuples_updated += changes->updated;
	counters->tuples_deleted += changes->deleted;
	counters->KLUSTER_UNANALYZED_ROWS += unanalyzed;
	counters->KLUSTER_LIVE_ROWS =
		Max(0, (rows.base >= 0 ? (int64) rows.base : counters->KLUSTER_LIVE_ROWS) + (int64) rows.growth);
	pgstat_unlock_entry(entry);
}

void
kluster_show_analysis(Oid relid, double rows, bool is_automatic)
{
	PgStat_EntryRef *entry;
	PgStat_StatTabEntry *counters;

	if (!pgstat_track_counts)
		return;
	counters = lock_counters(relid, &entry);
	counters->KLUSTER_LIVE_ROWS = (int64) rows;
	counters->KLUSTER_UNANALYZED_ROWS = 0;
	if (is_automatic)
	{
		counters->KLUSTER_AUTOANALYZE_TIME = GetCurrentTimestamp();
		counters->KLUSTER_AUTOANALYZE_COUNT++;
	}
	else
	{
		counters->KLUSTER_ANALYZE_TIME = GetCurrentTimestamp();
		counters->analyze_count++;
	}
	pgstat_unlock_entry(entry);
}

void
kluster_show_as_automatic(Oid relid, void (*analyze)(Oid relid))
{
	PgStat_EntryRef *entry;
	PgStat_StatTabEntry before = *lock_counters(relid, &entry);
	PgStat_StatTabEntry *counters;

	pgstat_unlock_entry(entry);
	analyze(relid);
	counters = lock_counters(relid, &entry);
	if (counters->analyze_count > before.analyze_count)
	{
		counters->KLUSTER_AUTOANALYZE_TIME = counters->KLUSTER_ANALYZE_TIME;
		counters->KLUSTER_AUTOANALYZE_COUNT++;
		counters->KLUSTER_ANALYZE_TIME = before.KLUSTER_ANALYZE_TIME;
		counters->analyze_count = before.analyze_count;
	}
	pgstat_unlock_entry(entry);
}
