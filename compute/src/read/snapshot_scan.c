/*
 * snapshot_scan.c: lets scans read the snapshot. Their rows are locked later, when they are returned or changed.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_class.h"
#include "executor/executor.h"

#include "base/quote.h"
#include "read/relation.h"
#include "read/snapshot_rows.h"
#include "read/snapshot_scan.h"
#include "remote/connections/state.h"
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

/*
 * For a foreign key: a locking read, as in READ COMMITTED. If few rows match, it names their keys, and so locks no others.
 * `plain`: the statement without `clause`.
 */
static const char *
for_newest_rows(const KlusterScan *scan, const char *plain, const char *clause)
{
	KlusterRows rows = rows_of(scan, plain);
	KlusterValueReader *reader;
	const char *keys;
	bool is_complete = true;

	if (!kluster_has_row_keys(rows.relid))
		return psprintf("%s%s", plain, clause);
	reader = kluster_read_keys(&rows, true);
	keys = kluster_next_keys(reader);
	keys = keys == NULL ? "FALSE" : pstrdup(keys);
	while (kluster_next_keys(reader) != NULL)
		is_complete = false;
	if (!is_complete)
		return psprintf("%s%s", plain, clause);
	return psprintf("SELECT /*+ %s */%s FROM %s WHERE %s AND (%s)%s", kluster_key_hint(&rows),
					pnstrdup(plain + strlen("SELECT"),
							 kluster_find_outside(plain, " FROM ") - plain - strlen("SELECT")),
					rows.table, keys, rows.condition, clause);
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
	};
	ListCell *cell;

	foreach(cell, scan->relids)
		kluster_require_table_in_snapshot(lfirst_oid(cell), read.shard);
	kluster_before_read(&read);
}

/* Returns false if the scan has to lock its rows itself, because they cannot be found again. */
static bool
locks_later(KlusterScan *scan)
{
	EState *estate = scan->node->ss.ps.state;
	ForeignScan *plan = (ForeignScan *) scan->node->ss.ps.plan;
	const ExecRowMark *mark = ExecFindRowMark(estate, plan->scan.scanrelid, true);
	MemoryContext caller;

	if (mark == NULL || mark->strength == LCS_NONE || scan->candidates != NULL)
		return true;
	caller = MemoryContextSwitchTo(estate->es_query_cxt);
	scan->candidates =
		kluster_begin_candidates(scan->node->ss.ss_currentRelation,
								 list_nth(plan->fdw_private, KLUSTER_SCAN_SNAPSHOT_CANDIDATES));
	MemoryContextSwitchTo(caller);
	return scan->candidates != NULL;
}

const char *
kluster_isolate_scan(KlusterScan *scan, KlusterConnection *connection, const char *sql)
{
	const char *clause = kluster_find_outside(sql, " FOR ");
	const char *plain = pnstrdup(sql, clause - sql);

	/* A remote transaction that has written keeps its snapshot when the transaction goes on with locks. */
	if (!kluster_uses_snapshots())
		return connection->has_snapshot && *clause == '\0' ? kluster_locking_query(sql, " FOR SHARE") : sql;
	if (kluster_needs_newest_rows(scan->node->ss.ps.state) && (*clause != '\0' || scan->candidates != NULL))
		return for_newest_rows(scan, plain, *clause == '\0' ? " FOR SHARE" : clause);
	note_read(scan, plain);
	scan->reads_snapshot = true;
	if (*clause != '\0' && !locks_later(scan))
	{
		KlusterRows rows = rows_of(scan, sql);

		(void) kluster_lock_all_unchanged(&rows, KLUSTER_LOCK_ROW, clause);
	}
	return plain;
}
