/*
 * ddl_replay.c: the background process that follows the definitions log.
 *
 * The launcher runs as long as the server and is connected to database postgres. It reads the log. For each
 * series of entries of one database it starts an applier, which is connected to this database and ends after
 * the last of them. Entries are applied in the order of the log, across all databases. A transaction whose locks a holder has
 * (cluster/locks/table_locks.h) gets an applier of its own, which shares these locks.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "commands/extension.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "base/caught.h"
#include "base/compat.h"
#include "cluster/locks/followed.h"
#include "cluster/locks/holders.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "tcop/tcopprot.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/timestamp.h"

#include "base/ddl_settings.h"
#include "base/update.h"
#include "base/wakeup.h"
#include "base/worker.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_applier.h"
#include "definitions/log/ddl_compaction.h"
#include "definitions/log/ddl_failure.h"
#include "definitions/log/ddl_leftover.h"
#include "definitions/log/ddl_obstacle.h"
#include "definitions/log/ddl_replay.h"
#include "definitions/log/ddl_restored.h"
#include "definitions/log/ddl_shared.h"
#include "definitions/log/ddl_snapshot.h"
#include "definitions/log/ddl_store.h"
#include "definitions/log/role_adoption.h"
#include "topology/closure.h"
#include "topology/topology.h"

/* In ms, between reports to the metadata server when there is nothing new. */
#define REPORT_MILLISECONDS 2000

/*
 * In ms; pause after the log could not be read or an entry failed (ddl_failure.c has longer pauses for failed
 * entries).
 */
#define RETRY_MILLISECONDS 1000

/* In ms; between two readings of the log without a wake-up. */
#define QUIET_MILLISECONDS 10000

/* In ms; between two rounds, which also schedule the statistics. */
#define ROUND_MILLISECONDS 250

extern PGDLLEXPORT void kluster_ddl_launcher_main(Datum argument);

void (*kluster_after_log_round)(void) = NULL;

bool
kluster_needs_no_replay(Node *statement)
{
	if (IsA(statement, CreateRoleStmt))
		return OidIsValid(get_role_oid(castNode(CreateRoleStmt, statement)->role, true));
	if (IsA(statement, CreatedbStmt))
		return OidIsValid(get_database_oid(castNode(CreatedbStmt, statement)->dbname, true));
	return false;
}

static bool
database_exists(const char *name)
{
	bool exists;

	StartTransactionCommand();
	exists = OidIsValid(get_database_oid(name, true));
	CommitTransactionCommand();
	return exists;
}

static void
store_position(uint64 id)
{
	StartTransactionCommand();
	kluster_store_node_applied(id);
	CommitTransactionCommand();
}

static int
holder_of(const KlusterLoggedEntry *entry)
{
	KlusterHolder holder;

	return kluster_find_holder(entry->token, &holder) ? holder.pid : 0;
}

/* The next batch, with the rest of its last transaction. */
static List *
whole_transactions(uint64 after, uint64 newest)
{
	List *entries = kluster_store_entries(after, newest, NULL, KLUSTER_ENTRY_BATCH);
	const KlusterLoggedEntry *last;
	uint64 end;

	if (list_length(entries) < KLUSTER_ENTRY_BATCH)
		return entries;
	last = llast(entries);
	end = kluster_store_last_entry(last->token, last->id);
	return list_concat(entries, kluster_store_entries(last->id, Min(end, newest), NULL, PG_INT32_MAX));
}

/* Applies the entries of the list; false if one failed. */
static bool
apply_entries(List *entries)
{
	int i = 0;

	while (i < list_length(entries))
	{
		const KlusterLoggedEntry *first = list_nth(entries, i);
		KlusterApplierOrder order = {.after = first->id - 1, .holder = holder_of(first)};

		strlcpy(order.database, first->database, NAMEDATALEN);
		for (; i < list_length(entries); i++)
		{
			const KlusterLoggedEntry *entry = list_nth(entries, i);

			if (strcmp(entry->database, first->database) != 0 ||
				entry->compacted.compaction != first->compacted.compaction ||
				(entry->initiator == KLUSTER_FOLLOWED_NODE) != (first->initiator == KLUSTER_FOLLOWED_NODE) ||
				(entry->token != first->token && (order.holder != 0 || holder_of(entry) != 0)))
				break;
			order.up_to = entry->id;
		}
		/* A definition of this compute node may have advanced the position meanwhile. */
		if (kluster_ddl_progress().applied >= order.up_to)
			continue;
		if (!kluster_may_continue_with(first))
			return false;
		/* A standby gets its entries in step with the rows. */
		if (kluster_is_restored(first) && first->initiator != KLUSTER_FOLLOWED_NODE)
			kluster_keep_clients_out();
		/* If the database does not exist, this node itself has dropped it after these entries. */
		if (!database_exists(order.database))
			kluster_ddl_note_applied(order.up_to);
		else if (kluster_ddl_has_to_pause(order.after) || !kluster_run_applier(&order))
			return false;
	}
	return true;
}

/* A node without definitions begins with the newest snapshot, if there is one. False if it is not complete yet. */
static bool
load_snapshot(uint64 applied)
{
	/* Only the first entry of a new cluster can come before a snapshot. */
	static int rounds = 0;
	MemoryContext context = CurrentMemoryContext;
	uint64 snapshot;
	List *parts;
	ListCell *cell;

	if (rounds > 2)
		return true;
	StartTransactionCommand();
	snapshot = kluster_choose_snapshot(applied);
	MemoryContextSwitchTo(context);
	parts = snapshot == 0 ? NIL : kluster_snapshot_parts(snapshot);
	CommitTransactionCommand();
	rounds += snapshot == 0 && applied > 0;
	if (snapshot == 0)
		return true;
	kluster_keep_clients_out();
	if (kluster_ddl_has_to_pause(0))
		return false;
	if (parts == NIL)
	{
		kluster_ddl_note_failure(snapshot, KLUSTER_HOME_DATABASE, "", "its snapshot was deleted", true);
		return false;
	}
	foreach(cell, parts)
	{
		const KlusterSnapshotPart *part = lfirst(cell);
		KlusterApplierOrder order = {.after = kluster_ddl_progress().loaded,
									 .up_to = part->last,
									 .snapshot = snapshot};

		strlcpy(order.database, part->database, NAMEDATALEN);
		if (order.after < order.up_to && !kluster_run_applier(&order))
			return false;
	}
	store_position(snapshot);
	kluster_ddl_set_applied(snapshot);
	return true;
}

/* A restored cluster has the intents of the DDL that was running at its moment. */
static void
admit_clients(void)
{
	if (kluster_ddl_progress().following)
		return;
	StartTransactionCommand();
	if (!kluster_is_closed())
		kluster_end_any_left_behind();
	CommitTransactionCommand();
	kluster_ddl_note_following();
}

/* Asks the metadata server only if the log may have changed, or this node is behind. */
static uint64
newest_entry(void)
{
	static uint64 newest = 0;
	static int64 read_at = 0;
	int64 now = kluster_clock();
	KlusterDdlProgress progress = kluster_ddl_progress();

	if (progress.following && progress.applied >= newest && !kluster_is_raised(KLUSTER_ON_LOG, read_at) &&
		kluster_age(read_at) < QUIET_MILLISECONDS)
		return newest;
	StartTransactionCommand();
	newest = kluster_store_newest();
	CommitTransactionCommand();
	read_at = now;
	return newest;
}

/* Reads the log once and applies its new entries; false if one failed. */
static bool
look_at_log(void)
{
	static bool adopted = false;
	static uint64 stored = 0;
	static int64 reported = 0;
	uint64 newest;
	uint64 applied = kluster_ddl_progress().applied;
	bool was_behind;
	bool good;
	MemoryContext context = CurrentMemoryContext;

	if (!adopted)
		kluster_adopt_roles(applied);
	adopted = true;
	MemoryContextSwitchTo(context);
	newest = newest_entry();
	MemoryContextSwitchTo(context);
	kluster_ddl_note_newest(newest);
	was_behind = newest > applied;
	good = !was_behind || load_snapshot(applied);
	applied = kluster_ddl_progress().applied;
	if (good && newest > applied)
	{
		List *entries;

		StartTransactionCommand();
		MemoryContextSwitchTo(context);
		entries = whole_transactions(applied, newest);
		CommitTransactionCommand();
		MemoryContextSwitchTo(context);
		good = apply_entries(entries);
	}
	if (kluster_ddl_has_given_up() && kluster_ddl_progress().following)
		kluster_keep_clients_out();
	applied = kluster_ddl_progress().applied;
	if (applied != stored)
		store_position(applied);
	if (applied != stored || !good || kluster_age(reported) >= REPORT_MILLISECONDS)
	{
		StartTransactionCommand();
		kluster_store_report(applied);
		CommitTransactionCommand();
		reported = kluster_clock();
	}
	/* The author of the entries waits for the report, and the next batch for nothing. */
	if (was_behind && applied != stored)
		kluster_wake(KLUSTER_ON_ANNOUNCEMENT | (applied < newest ? KLUSTER_ON_LOG : 0));
	stored = applied;
	if (good && applied >= newest)
	{
		admit_clients();
		if (!kluster_is_closed())
			kluster_retry_left_behind();
	}
	return good;
}

/* The same, but writes errors to the server's log. */
static bool
look_safely(MemoryContext context)
{
	uint32 held = InterruptHoldoffCount;
	volatile bool good = false;

	PG_TRY();
	{
		good = look_at_log();
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		EmitErrorReport();
		kluster_dismiss_error(held);
		AbortCurrentTransaction();
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
	MemoryContextReset(context);
	return good;
}

bool
kluster_can_follow(void)
{
	const KlusterTopology *topology = kluster_topology_if_set();

	return topology != NULL && topology->metadata_host != NULL;
}

static void
read_position(void)
{
	StartTransactionCommand();
	if (OidIsValid(get_extension_oid("kluster", true)))
		kluster_ddl_set_applied(kluster_node_applied());
	CommitTransactionCommand();
}

/* A request ends it, but polling would fill the server's log with the error. */
static void
pause_after_failure(void)
{
	kluster_subscribe(KLUSTER_ON_LOG);
	(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, RETRY_MILLISECONDS,
					 PG_WAIT_EXTENSION);
	ResetLatch(MyLatch);
}

void
kluster_ddl_launcher_main(Datum argument)
{
	MemoryContext context;
	bool current = false;

	pqsignal(SIGTERM, die);
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	BackgroundWorkerUnblockSignals();
	kluster_connect_worker(KLUSTER_HOME_DATABASE);
	context = AllocSetContextCreate(TopMemoryContext, "kluster launcher", ALLOCSET_DEFAULT_SIZES);
	MemoryContextSwitchTo(context);
	read_position();
	for (;;)
	{
		int64 begun = kluster_clock();
		bool good;

		kluster_begin_round(context);
		kluster_free_old_topologies();
		current = current || kluster_update_databases();
		MemoryContextSwitchTo(context);
		good = current && (!kluster_can_follow() || look_safely(context));
		if (good && kluster_can_follow())
			kluster_after_log_round();
		if (good)
			kluster_await_topics(KLUSTER_ON_LOG, begun, ROUND_MILLISECONDS, PG_WAIT_EXTENSION);
		else
			pause_after_failure();
	}
}

void
kluster_replay_init(void)
{
	kluster_register_worker("kluster_ddl_launcher_main", "definitions launcher");
}
