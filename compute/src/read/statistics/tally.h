/*
 * tally.h: counts the rows that this transaction changes. Its commit adds them to the activity of the tables (activity.h).
 *
 * As in PostgreSQL, a subtransaction that was rolled back counts for the changes, but not for the size.
 */
#ifndef KLUSTER_TALLY_H
#define KLUSTER_TALLY_H

#include "postgres.h"

#include "nodes/nodes.h"

extern void kluster_count_rows(Oid relid, CmdType operation, uint64 rows);
extern void kluster_end_tally_level(int level, bool is_commit);

/* Also resets pg_class.reltuples. */
extern void kluster_count_truncation(Oid relid);

/* The table gets statistics. `rows`: its size; -1: it is partitioned. */
extern void kluster_count_analysis(Oid relid, double rows);

/* `tasks`: bits of KlusterStatisticsTask. */
extern void kluster_order_tasks_at_commit(Oid relid, int tasks);

/* What this transaction knows about the size of a table. */
typedef struct KlusterOwnRows
{
	double base;   /* after its last TRUNCATE or ANALYZE; -1: there was none */
	double growth; /* since then, or since its begin */
} KlusterOwnRows;

extern KlusterOwnRows kluster_own_rows(Oid relid);

/* pg_class.reltuples; -1 if the table has no statistics, or does not exist. */
extern float4 kluster_analyzed_rows(Oid relid);

/* Before the commit: adds the counts to those of pg_stat_user_tables. */
extern void kluster_show_tallies(void);

/* After the commit; never fails. */
extern void kluster_commit_tallies(void);

#endif
