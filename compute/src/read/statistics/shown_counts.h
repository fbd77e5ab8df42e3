/*
 * shown_counts.h: the counters of pg_stat_user_tables for tables on shards. PostgreSQL keeps none for foreign tables.
 */
#ifndef KLUSTER_SHOWN_COUNTS_H
#define KLUSTER_SHOWN_COUNTS_H

#include "postgres.h"

#include "datatype/timestamp.h"

#include "read/statistics/tally.h"

typedef struct KlusterShownChanges
{
	int64 inserted;
	int64 updated;
	int64 deleted;
} KlusterShownChanges;

/* `unanalyzed`: the changes that no ANALYZE has seen. */
extern void
kluster_show_changes(Oid relid, const KlusterShownChanges *changes, int64 unanalyzed, KlusterOwnRows rows);

/* Shows statistics that have come from another compute node. */
extern void kluster_show_analysis(Oid relid, double rows, bool is_automatic);

/* Runs an analysis, which PostgreSQL would show as a manual one. */
extern void kluster_show_as_automatic(Oid relid, void (*analyze)(Oid relid));

#endif
