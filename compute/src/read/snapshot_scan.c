/*
 * snapshot_scan.c: lets scans read the snapshot. Their rows are locked later, when they are returned or changed.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_class.h"
#include "executor/executor.h"

#include "base/quote.h"
#include "read/covered_rows.h"
#include "read/locking/lock_text.h"
#include "read/relation.h"
#include "read/snapshot_rows.h"
#include "read/snapshot_scan.h"
#include "remote/connections/state.h"
#include "remote/statements/metadata.h"
#include "remote/transactions/isolation.h"
#include "remote/transactions/locking_text.h"
#include "table/mirrors.h"
#include "table/table_shape.h"

void
kluster_start_isolation(EState *estate)
{
	List *shards = NIL;
	bool is_remote = false;
	ListCell *cell;

	if (!IsolationUsesXactSnapshot() || kluster_uses_snapshots())
		return;
	foreach(cell, kluster_scans_of(estate))
		shards = list_append_unique_oid(shards, kluster_reading_shard(((KlusterScan *) lfirst(cell))->shard));
	foreach(cell, estate->es_opened_result_relations)
		is_remote = is_remote ||
					kluster_is_sharded(RelationGetRelid(((ResultRelInfo *) lfirst(cell))->ri_RelationDesc));
	kluster_begin_isolation(shards, is_remote || shards != NIL);
}

static KlusterRows
rows_of(const KlusterScan *scan, const char *sql)
{
	return kluster_rows_in(linitial_oid(scan->relids),
						   kluster_find_outside(sql, " FROM ") + strlen(" FROM "));
}

/* One row answers a check. If the snapshot has one, the check need not wait for its updates. */
static bool
shares_first_key(const KlusterRowLocker *locker, const KlusterRows *rows, const List *found)
{
	const List *first =
		kluster_rows(kluster_connection(rows->shard, KLUSTER_WRITE),
					 psprintf("SELECT %s FROM %s WHERE %s AND (%s) LIMIT 1",
							  kluster_entry_lock_text(locker, rows->alias, LCS_FORKEYSHARE, LockWaitBlock),
							  rows->table, kluster_found_condition(locker, found, KLUSTER_WITH_BIRTH),
							  rows->condition));

	if (first != NIL && ((char **) linitial(first))[0][0] != '1')
		kluster_raise_concurrent_update();
	return first != NIL;
}

/* For a foreign key: a locking read, which finds the newest rows. If few match, it names their keys, and so locks no others. */
static const char *
for_newest_rows(const KlusterScan *scan, const char *plain)
{
	KlusterRowLocker *locker = scan->candidates->locker;
	const char *clause = kluster_lock_clause(locker->strength, LockWaitBlock);
	KlusterRows rows = rows_of(scan, plain);
	KlusterFinder *finder =
		kluster_find_rows(locker, &(KlusterRowSearch){.condition = rows.condition, .needs_newest = true});
	const List *found = kluster_next_found(finder);
	bool is_complete = kluster_next_found(finder) == NIL;

	/* A change still compares them with the snapshot. */
	scan->candidates->are_locked = !locker->is_for_change;
	kluster_end_finder(finder);
	if (!is_complete)
		return psprintf("%s%s", plain, clause);
	/* The locking read would pass over a row that is deleted or changed while it waits. */
	if (locker->is_for_change && scan->node->ss.ps.qual == NULL)
	{
		kluster_lock_rows(locker, found);
		scan->candidates->are_locked = true;
	}
	if (found != NIL && kluster_locks_only_keys(locker) && scan->node->ss.ps.qual == NULL &&
		shares_first_key(locker, &rows, found))
		clause = "";
	return psprintf("SELECT /*+ %s */%s FROM %s WHERE %s AND (%s)%s", kluster_key_hint(&rows),
					pnstrdup(plain + strlen("SELECT"),
							 kluster_find_outside(plain, " FROM ") - plain - strlen("SELECT")),
					rows.table,
					found == NIL ? "FALSE" : kluster_found_condition(locker, found, KLUSTER_BY_KEY),
					rows.condition, clause);
}

/* Two transactions that have read a row with shared locks cannot both go on to change it. */
static const char *
with_locks(const KlusterScan *scan, const KlusterConnection *connection, const char *sql)
{
	if (scan->candidates != NULL && scan->portions == NULL)
		return kluster_locking_query(sql, kluster_lock_clause(scan->candidates->locker->strength,
															  scan->candidates->locker->policy));
	/* A remote transaction that has written keeps its snapshot when the transaction goes on with locks. */
	return connection->has_snapshot ? kluster_locking_query(sql, " FOR SHARE") : sql;
}

static void
note_read(const KlusterScan *scan, const char *sql)
{
	bool is_table = ((Scan *) scan->node->ss.ps.plan)->scanrelid != 0 && list_length(scan->relids) == 1;
	KlusterRead read = {
		.shard = kluster_reading_shard(scan->shard),
		.sql = sql,
		.relid = list_length(scan->relids) == 1 ? linitial_oid(scan->relids) : InvalidOid,
		.is_per_row = is_table && *kluster_find_outside(sql, " LIMIT ") == '\0',
		.joined = scan->relids,
	};
	ListCell *cell;

	foreach(cell, scan->relids)
	{
		kluster_require_table_in_snapshot(lfirst_oid(cell), read.shard);
		if (!kluster_needs_newest_rows(scan->node->ss.ps.state))
			kluster_refuse_covered_rows(lfirst_oid(cell));
	}
	kluster_before_read(&read);
}

const char *
kluster_isolate_scan(KlusterScan *scan, KlusterConnection *connection, const char *sql)
{
	const char *clause = kluster_find_outside(sql, " FOR ");
	const char *plain = pnstrdup(sql, clause - sql);

	if (!kluster_uses_snapshots())
		return *clause == '\0' ? with_locks(scan, connection, sql) : sql;
	if (kluster_needs_newest_rows(scan->node->ss.ps.state) && (*clause != '\0' || scan->candidates != NULL))
		return scan->candidates == NULL ? sql : for_newest_rows(scan, plain);
	note_read(scan, plain);
	if (*clause != '\0')
	{
		KlusterRows rows = rows_of(scan, sql);

		(void) kluster_lock_all_unchanged(&rows, KLUSTER_LOCK_ROW, clause);
	}
	return plain;
}
