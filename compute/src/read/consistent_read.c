/*
 * consistent_read.c: decides which query has the snapshots of the shards.
 *
 * Only one query at a time can have them. STABLE functions of this query share them, as they share its snapshot in PostgreSQL. They end when another
 * statement needs their connections (snapshot.h). The query then first starts all scans that it can, and their rows are stored locally.
 */
#include "postgres.h"

#include "access/xact.h"

#include "base/settings.h"
#include "cluster/advisory/advisory.h"
#include "read/consistent_read.h"
#include "read/cursor.h"
#include "read/deparse.h"
#include "read/indexes/portions.h"
#include "read/locking/candidates.h"
#include "read/locking/lock_plan.h"
#include "read/own_changes.h"
#include "read/relation.h"
#include "read/snapshot_rows.h"
#include "remote/connections/footprint.h"
#include "remote/connections/state.h"
#include "remote/replicas/permission.h"
#include "remote/replicas/route.h"
#include "remote/statements/meter.h"
#include "remote/transactions/snapshot.h"
#include "table/mirrors.h"
#include "table/table_shape.h"

/* The query that has the snapshots; NULL: none. */
static EState *owner = NULL;

static void
forget_owner(void *estate)
{
	if (owner == estate)
		owner = NULL;
}

static void
become_owner(EState *estate)
{
	MemoryContextCallback *forget = MemoryContextAlloc(estate->es_query_cxt, sizeof(*forget));

	forget->func = forget_owner;
	forget->arg = estate;
	MemoryContextRegisterResetCallback(estate->es_query_cxt, forget);
	owner = estate;
	/* A later query must not see an older state. */
	kluster_keep_to_primaries();
}

static void
before_end(void)
{
	if (owner != NULL)
		kluster_keep_cursor_rows(owner);
	if (owner != NULL)
		kluster_start_plain_scans(owner);
	kluster_complete_scans(NIL);
	owner = NULL;
}

static bool
only_reads(const PlannedStmt *statement)
{
	return statement->commandType == CMD_SELECT && !statement->hasModifyingCTE && statement->rowMarks == NIL;
}

static bool
has_portions(List *scans)
{
	ListCell *cell;

	foreach(cell, scans)
	{
		const KlusterScan *scan = lfirst(cell);

		if (scan->portions != NULL && kluster_portions_want_snapshot(scan->portions))
			return true;
	}
	return false;
}

/* The footprint also knows the changes that have named the table in another way. */
bool
kluster_is_committed_table(Oid relid, CommandId command)
{
	const KlusterTable *table = kluster_table(relid);
	const KlusterFootprint *footprint =
		kluster_footprint(kluster_cached_connection(KLUSTER_DATA, kluster_reading_shard(table->shard)));
	StringInfoData name;
	ListCell *cell;

	if (footprint->unknown_level != 0 || kluster_is_changed_before(relid, command) ||
		(footprint->changes != NIL && !kluster_is_managed(relid)))
		return false;
	initStringInfo(&name);
	kluster_append_table(&name, table);
	foreach(cell, footprint->tables)
		if (((KlusterUsedTable *) lfirst(cell))->is_target &&
			strcmp(((KlusterUsedTable *) lfirst(cell))->text, name.data) == 0)
			return kluster_is_changed_since(relid, command);
	return true;
}

static bool
reads_committed_tables(KlusterScan *scan)
{
	ListCell *cell;

	if (scan->knows_own_changes)
		return !scan->needs_own_changes;
	scan->knows_own_changes = true;
	if (!kluster_cached_connection(KLUSTER_DATA, kluster_reading_shard(scan->shard))->written)
		return true;
	foreach(cell, scan->relids)
		scan->needs_own_changes |=
			!kluster_is_committed_table(lfirst_oid(cell), scan->node->ss.ps.state->es_snapshot->curcid);
	return !scan->needs_own_changes;
}

/* The shards on which the query needs snapshots; NIL if they would serve only one statement. By default, they do not keep it from the replica of one shard. */
static List *
shards_of(List *scans, bool is_cursor, bool follows_wait)
{
	List *served = NIL;
	List *shards = NIL;
	ListCell *cell;

	foreach(cell, scans)
		if (reads_committed_tables(lfirst(cell)))
		{
			served = lappend(served, lfirst(cell));
			shards =
				list_append_unique_oid(shards, kluster_reading_shard(((KlusterScan *) lfirst(cell))->shard));
		}
	if (is_cursor || has_portions(served) || list_length(shards) != 1 || follows_wait)
		return shards;
	if (list_length(served) == 1 && !((KlusterScan *) linitial(served))->repeats)
		return NIL;
	return kluster_consistent_reads == KLUSTER_CONSISTENT_ON || !kluster_may_use_replicas() ? shards : NIL;
}

static void
begin_query(EState *estate, bool is_cursor)
{
	List *scans = kluster_scans_of(estate);
	bool repeats = false;
	bool locks = false;
	bool follows_wait = false;
	List *shards;
	ListCell *cell;

	foreach(cell, scans)
	{
		KlusterScan *scan = lfirst(cell);

		scan->has_query_begun = true;
		repeats |= scan->repeats;
		locks |= scan->access != KLUSTER_READ;
		/* It needs the result of a subquery, which may come only after a wait. */
		locks |= !bms_is_empty(scan->node->ss.ps.plan->allParam) &&
				 (estate->es_plannedstmt->hasModifyingCTE ||
				  kluster_has_waiting_mark(estate->es_plannedstmt->rowMarks));
		follows_wait |= scan->may_follow_wait;
	}
	if ((list_length(scans) == 1 && !repeats && !follows_wait && !is_cursor && !has_portions(scans)) ||
		kluster_needs_newest_rows(estate))
		return;
	shards = shards_of(scans, is_cursor, follows_wait);
	if (shards == NIL)
		return;
	if (!only_reads(estate->es_plannedstmt) && (repeats || locks || follows_wait || has_portions(scans)))
		kluster_take_statement_snapshots(shards, KLUSTER_READ_BESIDE_WRITES, before_end);
	else
		kluster_take_statement_snapshots(shards, is_cursor ? KLUSTER_READ_LATER : KLUSTER_READ_AT_ONCE,
										 before_end);
	become_owner(estate);
}

static bool
shares_snapshots(const EState *estate)
{
	return owner != NULL && owner->es_snapshot == estate->es_snapshot;
}

static void
begin_query_of(const KlusterScan *scan)
{
	EState *estate = scan->node->ss.ps.state;

	if (kluster_consistent_reads != KLUSTER_CONSISTENT_OFF && !scan->has_query_begun &&
		!IsolationUsesXactSnapshot() && !shares_snapshots(estate))
		begin_query(estate, false);
}

void
kluster_begin_before_wait(EState *estate)
{
	const PlannedStmt *statement = estate->es_plannedstmt;
	const List *scans =
		statement->commandType == CMD_INSERT || statement->hasModifyingCTE ? kluster_scans_of(estate) : NIL;

	if (scans != NIL && ((const KlusterScan *) linitial(scans))->may_follow_wait)
		begin_query_of(linitial(scans));
}

/* NULL: the primary serves the read. The holder of an advisory lock expects the commits of the one before. */
static KlusterConnection *
replica_for(uint32 shard)
{
	if (!kluster_may_use_replicas())
		return NULL;
	if (!kluster_has_advisory_locks())
		return kluster_replica_connection(shard);
	kluster_keep_to_primaries();
	return NULL;
}

/* Can it find the rows that it locks later outside of the transaction? */
static bool
has_committed_candidates(const KlusterScan *scan)
{
	return !IsolationUsesXactSnapshot() && list_length(scan->relids) == 1 &&
		   !kluster_is_changed_before(linitial_oid(scan->relids),
									  scan->node->ss.ps.state->es_snapshot->curcid);
}

/* Scans that lock need the newest rows, and their statements skip those that they have changed. A MERGE would match other rows. */
static bool
needs_former_rows(KlusterScan *scan, KlusterAccess access)
{
	const EState *estate = scan->node->ss.ps.state;

	return access == KLUSTER_READ && (scan->candidates == NULL || has_committed_candidates(scan) ||
									  estate->es_plannedstmt->commandType == CMD_MERGE ||
									  (scan->candidates->flags & KLUSTER_LOCKS_FOR_MERGE) != 0);
}

static KlusterConnection *
connection_of(KlusterScan *scan, KlusterAccess access)
{
	EState *estate = scan->node->ss.ps.state;
	uint32 shard = kluster_reading_shard(scan->shard);
	KlusterConnection *replica;

	begin_query_of(scan);
	if (needs_former_rows(scan, access))
		kluster_refuse_committed_changes(shard, scan->relids, estate->es_snapshot->curcid);
	if (access == KLUSTER_READ && shares_snapshots(estate) && kluster_snapshot_aside(shard) != NULL &&
		reads_committed_tables(scan))
		return kluster_snapshot_aside(shard);
	if (needs_former_rows(scan, access) &&
		kluster_must_read_outside(scan->relids, estate->es_snapshot->curcid))
		return kluster_ddl_connection(shard);
	if (access == KLUSTER_READ && shares_snapshots(estate))
		return kluster_connection_in_snapshot(shard);
	replica = access == KLUSTER_READ && scan->candidates == NULL ? replica_for(shard) : NULL;
	return replica != NULL ? replica : kluster_connection(shard, access);
}

KlusterConnection *
kluster_scan_connection(KlusterScan *scan, KlusterAccess access)
{
	KlusterConnection *connection = connection_of(scan, access);

	kluster_charge(connection, scan->meter);
	if (scan->candidates != NULL)
		kluster_note_sent_candidates(scan->candidates);
	return connection;
}

bool
kluster_forgo_snapshots(const List *scans)
{
	EState *estate = ((const KlusterScan *) linitial(scans))->node->ss.ps.state;
	const ListCell *cell;

	foreach(cell, scans)
	{
		const KlusterScan *scan = lfirst(cell);

		if (intVal(list_nth(((ForeignScan *) scan->node->ss.ps.plan)->fdw_private,
							KLUSTER_SCAN_BY_TABLE_KEY)) == 0 ||
			scan->has_query_begun || scan->repeats || scan->order != NULL)
			return false;
	}
	if (kluster_consistent_reads == KLUSTER_CONSISTENT_OFF || IsolationUsesXactSnapshot() ||
		shares_snapshots(estate) || kluster_needs_newest_rows(estate) || kluster_may_use_replicas() ||
		has_portions(unconstify(List *, scans)) || list_length(kluster_scans_of(estate)) > list_length(scans))
		return false;
	foreach(cell, scans)
		((KlusterScan *) lfirst(cell))->has_query_begun = true;
	return true;
}

void
kluster_want_snapshots(const List *scans)
{
	const ListCell *cell;

	foreach(cell, scans)
		((KlusterScan *) lfirst(cell))->has_query_begun = false;
}

bool
kluster_scan_holds_snapshot(KlusterScan *scan)
{
	return kluster_scan_connection(scan, KLUSTER_READ)->has_snapshot &&
		   shares_snapshots(scan->node->ss.ps.state);
}

bool
kluster_hold_moment(EState *estate)
{
	List *scans = kluster_scans_of(estate);
	bool is_held;
	ListCell *cell;

	if (scans == NIL || kluster_consistent_reads == KLUSTER_CONSISTENT_OFF || IsolationUsesXactSnapshot() ||
		!only_reads(estate->es_plannedstmt) || shares_snapshots(estate) || kluster_may_use_replicas())
		return true;
	/* The end of the snapshots would start it for the wrong reader. */
	foreach(cell, scans)
		if (((KlusterScan *) lfirst(cell))->awaits_reader)
			return true;
	if (!((KlusterScan *) linitial(scans))->has_query_begun)
		begin_query(estate, true);
	is_held = owner == estate;
	foreach(cell, scans)
		if (((KlusterScan *) lfirst(cell))->needs_own_changes)
			is_held = false;
	if (!is_held)
		kluster_start_plain_scans(estate);
	return is_held;
}

void
kluster_leave_snapshots(KlusterScan *scan)
{
	ListCell *cell;

	scan->has_ended = true;
	if (owner != scan->node->ss.ps.state)
		return;
	foreach(cell, kluster_scans_of(owner))
		if (!((KlusterScan *) lfirst(cell))->has_ended)
			return;
	owner = NULL;
	kluster_end_statement_snapshots();
}
