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
#include "read/expressions/called_shards.h"
#include "read/expressions/later_tables.h"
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
#include "remote/transactions/isolation.h"
#include "remote/transactions/snapshot.h"
#include "table/mirrors.h"
#include "table/table_shape.h"
#include "topology/topology.h"

/* The query that has the snapshots; NULL: none. */
static EState *owner = NULL;

/* It is only choosing its partitions, so its scans are not ready. */
static bool is_owner_starting = false;

/* Its scans are done; it only runs its AFTER triggers. */
static bool is_owner_finished = false;

/* NULL unless they were also taken for its functions; in the memory of the owner. */
static KlusterLaterTables *later_tables = NULL;

/* The innermost query with functions of users that PostgreSQL is just starting. */
static const QueryDesc *starting = NULL;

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
	later_tables = NULL;
	is_owner_starting = is_owner_finished = false;
	/* A later query must not see an older state. */
	kluster_keep_to_primaries();
}

static void
before_end(void)
{
	if (is_owner_starting)
		owner = NULL;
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

/* Those on which it looks for the rows of several partitions at one moment, which then is that of its scans. */
static List *
searched_shards(const EState *estate)
{
	List *shards = NIL;
	ListCell *cell;

	foreach(cell,
			list_length(estate->es_opened_result_relations) > 1 ? estate->es_opened_result_relations : NIL)
	{
		const ResultRelInfo *target = lfirst(cell);

		if (target->ri_usesFdwDirectModify && kluster_is_sharded(RelationGetRelid(target->ri_RelationDesc)))
			shards =
				list_append_unique_oid(shards,
									   kluster_reading_shard(
										   kluster_table(RelationGetRelid(target->ri_RelationDesc))->shard));
	}
	return shards;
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
		kluster_take_statement_snapshots(shards, searched_shards(estate), KLUSTER_READ_BESIDE_WRITES,
										 before_end);
	else
		kluster_take_statement_snapshots(shards, NIL, is_cursor ? KLUSTER_READ_LATER : KLUSTER_READ_AT_ONCE,
										 before_end);
	become_owner(estate);
}

static bool
shares_snapshots(const EState *estate)
{
	return owner != NULL && owner->es_snapshot == estate->es_snapshot;
}

static bool
wants_moment(const EState *estate)
{
	return kluster_consistent_reads != KLUSTER_CONSISTENT_OFF && !IsolationUsesXactSnapshot() &&
		   !shares_snapshots(estate);
}

static void
begin_query_of(const KlusterScan *scan)
{
	EState *estate = scan->node->ss.ps.state;

	if (!scan->has_query_begun && wants_moment(estate))
		begin_query(estate, false);
}

/* By default, functions are not kept from replicas. */
static bool
wants_moment_for_functions(const EState *estate)
{
	return wants_moment(estate) && !kluster_needs_newest_rows(estate) && !IsInParallelMode() &&
		   kluster_topology_if_set() != NULL &&
		   (kluster_consistent_reads == KLUSTER_CONSISTENT_ON || !kluster_may_use_replicas());
}

/*
 * The shards of functions are optional, so that one that is down fails only the calls that read it. Even a single snapshot begins
 * now: the statement can wait before a function reads.
 */
static void
begin_with_functions(EState *estate, List *needed, List *called, KlusterSnapshotUse use)
{
	KlusterLaterTables *tables = kluster_watch_later_tables(estate);

	kluster_take_statement_snapshots(needed, called,
									 only_reads(estate->es_plannedstmt) ? use : KLUSTER_READ_BESIDE_WRITES,
									 before_end);
	become_owner(estate);
	later_tables = tables;
	kluster_note_hidden_tables(tables);
}

/* The forecast of the shards can fail, and a shard may not have answered. */
static bool
have_snapshots(const List *scans)
{
	const ListCell *cell;

	foreach(cell, scans)
		if (!kluster_has_statement_snapshot(
				kluster_reading_shard(((const KlusterScan *) lfirst(cell))->shard)))
			return false;
	return true;
}

/* For the query of a function. If it cannot read the snapshots of its caller, it ends them only if it needs its own. */
static void
join_caller(const List *scans)
{
	bool fits = have_snapshots(scans);
	const ListCell *cell;

	foreach(cell, scans)
	{
		const KlusterScan *scan = lfirst(cell);

		fits = fits &&
			   kluster_are_as_in_snapshots(later_tables, kluster_reading_shard(scan->shard), scan->relids);
	}
	if (fits)
		return;
	if (list_length(scans) == 1 && !((const KlusterScan *) linitial(scans))->repeats)
		((KlusterScan *) linitial(scans))->avoids_snapshot = true;
	else
		kluster_end_statement_snapshots();
}

void
kluster_start_with_moment(QueryDesc *query, int flags, void (*start)(QueryDesc *query, int flags))
{
	const QueryDesc *outer = starting;

	/* It lists the functions of users. */
	if (query->plannedstmt->invalItems == NIL)
	{
		start(query, flags);
		return;
	}
	starting = query;
	PG_TRY();
	{
		start(query, flags);
	}
	PG_FINALLY();
	{
		starting = outer;
	}
	PG_END_TRY();
}

/* The function will run again for the partitions that it chooses, and must then have the same value. The other calls are not known yet. */
static bool
chooses_partitions(const EState *estate)
{
	return starting != NULL && starting->estate != NULL &&
		   starting->estate->es_snapshot == estate->es_snapshot;
}

static List *
called_shards(const EState *estate, KlusterCalls calls)
{
	return calls.stables > 0 && wants_moment_for_functions(estate) ? kluster_called_shards(calls) : NIL;
}

static void
begin_early(EState *estate, const List *scans, KlusterCalls calls)
{
	const PlannedStmt *statement = estate->es_plannedstmt;
	List *called = called_shards(estate, calls);
	const ListCell *cell;

	foreach(cell, scans)
	{
		KlusterScan *scan = lfirst(cell);

		scan->has_query_begun |= called != NIL;
		scan->may_follow_wait |= statement->hasModifyingCTE;
	}
	if (called != NIL)
		begin_with_functions(estate, shards_of(unconstify(List *, scans), false, true),
							 list_concat_unique_oid(called, searched_shards(estate)),
							 calls.volatiles > 0 ? KLUSTER_READ_BESIDE_WRITES : KLUSTER_READ_LATER);
}

void
kluster_begin_moment(EState *estate, KlusterCalls calls, bool is_outermost)
{
	const PlannedStmt *statement = estate->es_plannedstmt;
	List *scans = kluster_scans_of(estate);
	/* Those aside outlast the simple statements of triggers and volatile functions, and the outer query needs them more. */
	bool yields = !is_outermost && owner != NULL && owner != estate && !is_owner_finished &&
				  kluster_has_snapshots_aside();

	if (owner == estate && !have_snapshots(scans))
		kluster_end_statement_snapshots();
	if (owner == estate)
		is_owner_starting = false;
	else if (!yields && chooses_partitions(estate) && wants_moment_for_functions(estate) &&
			 (scans != NIL || called_shards(estate, calls) != NIL))
	{
		begin_with_functions(starting->estate, NIL, kluster_readable_shards(), KLUSTER_READ_LATER);
		is_owner_starting = true;
	}
	if (owner != estate && shares_snapshots(estate) && later_tables != NULL)
		join_caller(scans);
	if (!yields || owner == NULL)
		begin_early(estate, scans, calls);
	if ((statement->commandType == CMD_INSERT || statement->hasModifyingCTE) && scans != NIL &&
		((const KlusterScan *) linitial(scans))->may_follow_wait)
		begin_query_of(linitial(scans));
}

void
kluster_finish_moment(EState *estate)
{
	if (owner != estate)
		return;
	is_owner_finished = true;
	if (kluster_scans_of(estate) != NIL)
		return;
	owner = NULL;
	kluster_end_statement_snapshots();
}

bool
kluster_holds_snapshots_aside(const EState *estate, const List *shards)
{
	const ListCell *cell;

	if (owner != estate || !kluster_has_snapshots_aside())
		return false;
	foreach(cell, shards)
		if (!kluster_has_statement_snapshot(lfirst_oid(cell)))
			return false;
	return true;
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
	if (scan->avoids_snapshot && shares_snapshots(estate) && reads_committed_tables(scan))
		return kluster_ddl_connection(shard);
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
	if (!wants_moment(estate) || kluster_needs_newest_rows(estate) || kluster_may_use_replicas() ||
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

	if (scans == NIL || (owner != estate && !wants_moment(estate)) || !only_reads(estate->es_plannedstmt) ||
		kluster_may_use_replicas())
		return true;
	/* The end of the snapshots would start it for the wrong reader. */
	foreach(cell, scans)
		if (((KlusterScan *) lfirst(cell))->awaits_reader)
			return true;
	if (owner != estate && !((KlusterScan *) linitial(scans))->has_query_begun)
		begin_query(estate, true);
	is_held = owner == estate;
	foreach(cell, scans)
		is_held = is_held && reads_committed_tables(lfirst(cell));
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
