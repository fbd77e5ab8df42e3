/*
 * ddl_applied.c: applies entries of the definitions log, and records which entries this database has.
 */
#include "postgres.h"

#include "access/parallel.h"
#include "access/xact.h"
#include "catalog/pg_authid.h"
#include "commands/dbcommands.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "pgstat.h"
#include "storage/lmgr.h"
#include "tcop/tcopprot.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/snapmgr.h"

#include "base/assertion.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/log/ddl_entry.h"
#include "definitions/log/ddl_obstacle.h"
#include "definitions/log/ddl_replay.h"
#include "definitions/log/ddl_restored.h"
#include "definitions/log/ddl_session.h"
#include "base/elevation.h"
#include "cluster/locks/lock.h"
#include "definitions/log/ddl_shared.h"
#include "definitions/log/ddl_snapshot.h"
#include "definitions/log/ddl_text.h"
#include "definitions/replay/domain_checks.h"
#include "definitions/replay/folded_calls.h"
#include "definitions/replay/known_names.h"
#include "definitions/roles/lent_rights.h"
#include "topology/freshness.h"

/*
 * Fields of the advisory lock for transactions that append or apply entries. Users cannot take a lock with
 * these fields.
 */
#define LOCK_CLASS 7
#define LOCK_KEY 0x6b6c7573

static const KlusterLoggedEntry *applying = NULL;
static bool is_only_restart = false;
static bool is_lenient = false;

uint64
kluster_replay_token(void)
{
	return applying == NULL ? 0 : applying->token;
}

uint32
kluster_replay_shard(void)
{
	return applying == NULL ? 0 : kluster_restored_shard(applying->shard);
}

bool
kluster_replaying(void)
{
	return applying != NULL;
}

bool
kluster_loads_snapshot(void)
{
	return applying != NULL && (applying->is_of_snapshot || applying->compacted.compaction != 0);
}

void
kluster_lock_applying(Oid database)
{
	LOCKTAG tag;

	SET_LOCKTAG_ADVISORY(tag, database, LOCK_KEY, 0, LOCK_CLASS);
	(void) LockAcquire(&tag, ExclusiveLock, false, false);
}

/* Runs as the extension's owner, who owns the row. */
static uint64
with_progress(const char *scope, uint64 id, bool store)
{
	const char *sql = store ? "INSERT INTO kluster.ddl_progress (scope, op_id) VALUES ($1, $2)"
							  " ON CONFLICT (scope) DO UPDATE SET op_id = EXCLUDED.op_id"
							: "SELECT op_id FROM kluster.ddl_progress WHERE scope = $1";
	KlusterElevation elevation = kluster_elevate();
	uint64 found = 0;
	Oid types[] = {TEXTOID, INT8OID};
	Datum values[] = {CStringGetTextDatum(scope), Int64GetDatum((int64) id)};
	int expected = store ? SPI_OK_INSERT : SPI_OK_SELECT;

	/* The row changes with the DDL of others, which is no conflict for a transaction in REPEATABLE READ. */
	PushActiveSnapshot(FirstSnapshotSet ? GetLatestSnapshot() : GetTransactionSnapshot());
	SPI_connect();
	if (SPI_execute_snapshot(SPI_prepare(sql, lengthof(types), types), values, NULL, GetActiveSnapshot(),
							 InvalidSnapshot, false, true, 0) != expected)
		elog(ERROR, "cannot access kluster.ddl_progress");
	if (!store && SPI_processed == 1)
		found = strtoull(SPI_getvalue(SPI_tuptable->vals[0], SPI_tuptable->tupdesc, 1), NULL, 10);
	SPI_finish();
	PopActiveSnapshot();
	kluster_end_elevation(&elevation);
	return found;
}

uint64
kluster_applied(void)
{
	return with_progress("database", 0, false);
}

void
kluster_store_applied(uint64 id)
{
	(void) with_progress("database", id, true);
}

uint64
kluster_node_applied(void)
{
	return with_progress("node", 0, false);
}

void
kluster_store_node_applied(uint64 id)
{
	(void) with_progress("node", id, true);
}

bool
kluster_has_adopted_roles(void)
{
	return with_progress("roles", 0, false) > 0;
}

void
kluster_store_adopted_roles(void)
{
	(void) with_progress("roles", 1, true);
}

uint64
kluster_begun_snapshot(void)
{
	return with_progress("snapshot", 0, false);
}

void
kluster_store_begun_snapshot(uint64 id)
{
	(void) with_progress("snapshot", id, true);
}

uint64
kluster_begun_compaction(void)
{
	return with_progress("compaction", 0, false);
}

void
kluster_store_begun_compaction(uint64 compaction)
{
	(void) with_progress("compaction", compaction, true);
}

int64
kluster_missed_content(Oid view)
{
	return (int64) with_progress(psprintf("view %u", view), 0, false);
}

void
kluster_store_missed_content(Oid view, int64 content)
{
	(void) with_progress(psprintf("view %u", view), (uint64) content, true);
}

void
kluster_store_local_change(void)
{
	/* 1 is for a database of an earlier version, which has not recorded this. */
	if (with_progress("local", 0, false) < 2)
		(void) with_progress("local", 2, true);
	kluster_ddl_note_local_change();
}

static void
set_for_entry(const char *name, const char *value)
{
	(void) set_config_option(name, value, PGC_SUSET, PGC_S_SESSION, GUC_ACTION_LOCAL, true, ERROR, false);
}

static void
execute_source(const void *argument)
{
	const char *source = argument;
	ListCell *cell;

	foreach(cell, pg_parse_query(source))
	{
		RawStmt *raw = lfirst_node(RawStmt, cell);
		List *queries;
		ListCell *query;

		if (kluster_loads_snapshot() && kluster_execute_for_snapshot(raw, source))
			continue;
		kluster_renumber_shards(raw->stmt);
		kluster_restore_exact_lists(raw->stmt);
		PushActiveSnapshot(GetTransactionSnapshot());
		queries =
			pg_plan_queries(pg_analyze_and_rewrite_fixedparams(raw, source, NULL, 0, NULL), source, 0, NULL);
		PopActiveSnapshot();
		foreach(query, queries)
		{
			PlannedStmt *statement = lfirst_node(PlannedStmt, query);

			if (statement->commandType != CMD_UTILITY)
				elog(ERROR, "an entry of the DDL log is not a definition");
			if (kluster_needs_no_replay(statement->utilityStmt))
				continue;
			/* The reason for which another cluster has refused writes does not hold here, unless this one takes its place. */
			if (kluster_changes_write_gate(statement->utilityStmt) && kluster_is_restored(applying) &&
				kluster_entry_note(KLUSTER_FOLLOWED_NOTE) == NULL)
				continue;
			PushActiveSnapshot(GetTransactionSnapshot());
			kluster_clear_way(statement->utilityStmt);
			ProcessUtility(statement, source, false, PROCESS_UTILITY_TOPLEVEL, NULL, NULL, None_Receiver,
						   NULL);
			if (ActiveSnapshotSet())
				PopActiveSnapshot();
			CommandCounterIncrement();
			kluster_restore_way(statement->utilityStmt);
		}
	}
}

/* The role of an entry. There is no replacement for a missing role, because it would own the new objects. */
static Oid
role_of(const char *name)
{
	Oid role = kluster_loads_snapshot() && *name == '\0' ? BOOTSTRAP_SUPERUSERID : get_role_oid(name, true);

	if (!OidIsValid(role))
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_OBJECT),
				 errmsg("role \"%s\", which ran this statement, does not exist on this compute node", name),
				 errhint("Create the role here, with kluster.local_ddl = on.")));
	return role;
}

/*
 * What setval() logs. It creates nothing and runs nobody's function, so it needs no role. Its caller need not own the sequence, and may
 * exist on one compute node only, as the role that loads restored rows does.
 */
static bool
only_restarts_sequence(const char *source)
{
	static const char beginning[] = "ALTER SEQUENCE ";
	List *parsed = strncmp(source, beginning, strlen(beginning)) == 0 ? pg_parse_query(source) : NIL;
	AlterSeqStmt *statement;

	if (list_length(parsed) != 1 || !IsA(linitial_node(RawStmt, parsed)->stmt, AlterSeqStmt))
		return false;
	statement = castNode(AlterSeqStmt, linitial_node(RawStmt, parsed)->stmt);
	return statement->sequence->schemaname != NULL && list_length(statement->options) == 1 &&
		   strcmp(linitial_node(DefElem, statement->options)->defname, "restart") == 0;
}

bool
kluster_replays_restart(void)
{
	return applying != NULL && is_only_restart;
}

/* PostgreSQL lets only parallel workers take the time of another transaction. */
static void
set_clock(TimestampTz start)
{
	ParallelWorkerNumber = 0;
	SetParallelStartTimestamps(start, GetCurrentStatementStartTimestamp());
	ParallelWorkerNumber = -1;
}

/* Decides nothing again that the first compute node has decided: the time, the meaning of names, and the rights. */
static void
execute_as_decided(const char *source, const char *clock)
{
	List *hidden = kluster_hide_unseen(kluster_entry_note(KLUSTER_UNSEEN_NOTE));
	List *suspended = is_lenient ? kluster_suspend_domain_checks() : NIL;

	if (clock != NULL)
		set_clock(strtoll(clock, NULL, 10));
	kluster_tolerate_failing_calls(true, is_lenient);
	kluster_with_lent_rights(execute_source, source);
	kluster_resume_domain_checks(suspended);
	kluster_show_unseen(hidden);
}

/*
 * Executes the entry as the user who defined it. It may call functions of this user in a process that was
 * started as superuser. The restricted operation prevents them from becoming superuser again.
 */
static void
apply_now(const KlusterLoggedEntry *entry)
{
	Oid user;
	int context;
	const char *source = kluster_apply_settings(entry->source);
	bool needs_role = !only_restarts_sequence(source);
	Oid session = needs_role ? role_of(entry->user) : BOOTSTRAP_SUPERUSERID;
	Oid role = needs_role ? role_of(entry->role) : BOOTSTRAP_SUPERUSERID;

	is_only_restart = !needs_role;
	set_for_entry("search_path", needs_role ? entry->search_path : "pg_catalog");
	/* The first compute node has made these checks, unless its session had turned them off, as every dump does. */
	set_for_entry("check_function_bodies", "off");
	set_for_entry("row_security", "on");
	SetSessionAuthorization(session, superuser_arg(session));
	GetUserIdAndSecContext(&user, &context);
	SetUserIdAndSecContext(role, context | SECURITY_RESTRICTED_OPERATION);
	/* The search path of an earlier version may have schemas that were closed to the role. */
	if (kluster_loads_snapshot() || kluster_entry_note(KLUSTER_CLOCK_NOTE) != NULL)
		execute_as_decided(source, kluster_entry_note(KLUSTER_CLOCK_NOTE));
	else
		execute_source(source);
	SetUserIdAndSecContext(user, context);
	SetSessionAuthorization(BOOTSTRAP_SUPERUSERID, true);
	kluster_apply_decisions();
}

/* The shards have the state after the last entry of a transaction, so nobody may use its new tables before that. */
static void
keep_locks(void)
{
	ListCell *cell;

	foreach(cell, kluster_strong_locks())
	{
		const KlusterHeld *held = lfirst(cell);
		LockRelId relation = {.relId = held->relid, .dbId = MyDatabaseId};

		LockRelationIdForSession(&relation, held->mode);
	}
}

static void
end_entry(void)
{
	applying = NULL;
	kluster_tolerate_failing_calls(false, false);
}

static void
apply_as_current(const KlusterLoggedEntry *entry)
{
	int settings = NewGUCNestLevel();

	applying = entry;
	PG_TRY();
	{
		apply_now(entry);
	}
	PG_CATCH();
	{
		end_entry();
		PG_RE_THROW();
	}
	PG_END_TRY();
	end_entry();
	AtEOXact_GUC(false, settings);
}

void
kluster_apply_on_trial(const KlusterLoggedEntry *entry)
{
	/* An applier comes to this if its first attempt fails. */
	is_lenient = true;
	apply_as_current(entry);
}

void
kluster_apply(const List *entries, bool is_continued, bool is_last_resort)
{
	const KlusterLoggedEntry *last = llast(entries);
	const char *scope = last->is_of_snapshot ? "loaded" : "database";
	uint64 applied;
	const ListCell *cell;

	KLUSTER_ASSERT(applying == NULL && !IsTransactionState());
	is_lenient = is_last_resort;
	SetCurrentStatementStartTimestamp();
	StartTransactionCommand();
	/* An attempt that has failed leaves its role. */
	SetSessionAuthorization(BOOTSTRAP_SUPERUSERID, true);
	kluster_lock_applying(MyDatabaseId);
	applied = with_progress(scope, 0, false);
	foreach(cell, entries)
	{
		const KlusterLoggedEntry *entry = lfirst(cell);

		if (entry->id <= applied)
			continue;
		pgstat_report_activity(STATE_RUNNING, entry->source);
		debug_query_string = entry->source;
		apply_as_current(entry);
		KLUSTER_ASSERT(GetUserId() == BOOTSTRAP_SUPERUSERID && !IsSubTransaction());
		CommandCounterIncrement();
	}
	if (applied < last->id)
	{
		(void) with_progress(scope, last->id, true);
		kluster_note_definitions();
	}
	if (is_continued)
		keep_locks();
	CommitTransactionCommand();
	if (!is_continued)
		LockReleaseSession(DEFAULT_LOCKMETHOD);
}
