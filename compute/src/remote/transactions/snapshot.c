/*
 * snapshot.c: takes the snapshots of several shards while no transaction is committed on only some of them.
 *
 * 1. Close the gate, so that no further transaction is decided (commit_gate.h).
 * 2. List the prepared transactions of the shards. Wait until those that were decided before are committed.
 * 3. Take the snapshots. Each transaction is committed on all of these shards now, or on none.
 * 4. Open the gate.
 *
 * If a compute node has died after its decision, step 2 lasts until the manager has finished the transaction. The reader
 * then opens the gate, waits alone, and begins again.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "base/settings.h"
#include "remote/connections/connect.h"
#include "remote/statements/branch.h"
#include "remote/statements/global_transaction.h"
#include "remote/statements/result.h"
#include "remote/transactions/commit_gate.h"
#include "remote/transactions/snapshot.h"
#include "topology/topology.h"

/* In ms; how long step 2 may keep the gate closed. */
#define GATE_MILLISECONDS 200

/* In µs, between two looks at the prepared transactions: behind a closed gate, and with an open one. */
#define SHORT_PAUSE 200L
#define LONG_PAUSE 100000L

/* In seconds, added to kluster.failover_timeout; the time in which the manager finishes a transaction. */
#define MANAGER_SECONDS 30

/* The column of XA RECOVER with the name of a branch. */
#define NAME_COLUMN 3

/* Set while a statement has snapshots. */
static void (*statement_ends)(void) = NULL;

/* Sends the statement to all shards before it waits for one. */
static List *
ask_all(List *connections, const char *sql, int level)
{
	List *results = NIL;
	ListCell *cell;

	foreach(cell, connections)
		results = lappend(results, kluster_query_start(lfirst(cell), sql, level));
	return results;
}

static bool
has_transaction(List *transactions, const char *name)
{
	ListCell *cell;

	foreach(cell, transactions)
		if (strcmp(((KlusterGlobalTransaction *) lfirst(cell))->name, name) == 0)
			return true;
	return false;
}

/* The transactions of compute nodes that are prepared on any of the shards. `among`: only these; NIL: all. */
static List *
prepared_on(List *connections, List *among)
{
	List *prepared = NIL;
	ListCell *cell;
	char **values;
	unsigned long *lengths;

	foreach(cell, ask_all(connections, "XA RECOVER", GetCurrentTransactionNestLevel()))
	{
		while (kluster_fetch(lfirst(cell), &values, &lengths))
		{
			const char *name = values[NAME_COLUMN];
			KlusterGlobalTransaction *transaction = palloc(sizeof(*transaction));

			if (kluster_parse_transaction(name, transaction) && !has_transaction(prepared, name) &&
				(among == NIL || has_transaction(among, name)))
				prepared = lappend(prepared, transaction);
		}
		kluster_close(lfirst(cell));
	}
	return prepared;
}

/* Returns those of the transactions that are still prepared at `until`. */
static List *
await_commits(List *connections, List *decided, long pause, TimestampTz until)
{
	while (decided != NIL && (decided = prepared_on(connections, decided)) != NIL &&
		   GetCurrentTimestamp() < until)
	{
		CHECK_FOR_INTERRUPTS();
		pg_usleep(pause);
	}
	return decided;
}

static void
begin_snapshots(List *connections)
{
	ListCell *cell;
	char **values;
	unsigned long *lengths;

	foreach(cell, connections)
	{
		KlusterConnection *connection = lfirst(cell);

		kluster_activate(connection);
		connection->has_snapshot = true;
	}
	/* Before all savepoints: a rollback to an earlier one would end the snapshot. */
	foreach(cell, ask_all(connections, "SELECT 1 FROM " KLUSTER_FIRST_READ, 1))
	{
		while (kluster_fetch(lfirst(cell), &values, &lengths))
			continue;
		kluster_close(lfirst(cell));
	}
}

static void
discard_snapshot(KlusterConnection *connection, void *argument)
{
	if (!connection->has_snapshot)
		return;
	if (connection->begun)
		kluster_undo_branch(connection);
	kluster_forget_transaction(connection);
}

static void
drop_snapshot(KlusterConnection *connection, void *argument)
{
	if (!connection->has_snapshot)
		return;
	kluster_drop(connection);
	kluster_forget_transaction(connection);
}

/* One attempt. `unfinished` gets the decided transactions that it could not wait for. */
static bool
try_behind_gate(List *connections, List **unfinished)
{
	KlusterGate *gate = palloc0(sizeof(KlusterGate));

	PG_TRY();
	{
		List *decided;

		kluster_close_gate(gate);
		decided = kluster_committed_of(gate, prepared_on(connections, NIL));
		*unfinished = await_commits(connections, decided, SHORT_PAUSE,
									TimestampTzPlusMilliseconds(gate->closed_at, GATE_MILLISECONDS));
		if (*unfinished == NIL)
			begin_snapshots(connections);
		if (!kluster_open_gate(gate))
			kluster_each_connection(discard_snapshot, NULL);
	}
	PG_CATCH();
	{
		kluster_abandon_gate(gate);
		/* An EXCEPTION block could continue with some of them. */
		kluster_each_connection(drop_snapshot, NULL);
		PG_RE_THROW();
	}
	PG_END_TRY();
	return ((KlusterConnection *) linitial(connections))->has_snapshot;
}

static List *
connections_to(List *shards)
{
	List *connections = NIL;
	ListCell *cell;

	foreach(cell, shards)
		connections = lappend(connections, kluster_reach(KLUSTER_DATA, lfirst_oid(cell)));
	return connections;
}

static void
take_behind_gate(List *shards)
{
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(),
													(kluster_failover_timeout + MANAGER_SECONDS) * 1000L);
	List *unfinished = NIL;

	while (!try_behind_gate(connections_to(shards), &unfinished))
	{
		unfinished = await_commits(connections_to(shards), unfinished, LONG_PAUSE, until);
		if (GetCurrentTimestamp() < until)
			continue;
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errmsg("could not take a consistent snapshot of the shards"),
				 unfinished == NIL ? errdetail("The shards or the metadata server answer too slowly.")
								   : errdetail("Transaction %s is committed on only some of them.",
											   ((KlusterGlobalTransaction *) linitial(unfinished))->name),
				 errhint(
					 "Check the cluster with `kluster status`, or set kluster.consistent_reads to off.")));
	}
}

static void
take_snapshots(List *shards)
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "kluster snapshots", ALLOCSET_SMALL_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(context);

	if (list_length(shards) > 1)
		take_behind_gate(shards);
	else
		begin_snapshots(connections_to(shards));
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(context);
}

static void
find_active(KlusterConnection *connection, void *argument)
{
	if (connection->active)
		*(bool *) argument = true;
}

static bool
has_remote_transaction(void)
{
	bool found = false;

	kluster_each_connection(find_active, &found);
	return found;
}

void
kluster_take_transaction_snapshots(void)
{
	const KlusterTopology *topology;
	List *shards = NIL;

	if (!kluster_consistent_reads || XactIsoLevel != XACT_REPEATABLE_READ || !XactReadOnly ||
		has_remote_transaction())
		return;
	topology = kluster_topology();
	for (int i = 0; i < topology->shard_count; i++)
		if (!topology->shards[i].mirrors_only)
			shards = lappend_oid(shards, topology->shards[i].id);
	take_snapshots(shards);
}

bool
kluster_take_statement_snapshots(List *shards, void (*before_end)(void))
{
	kluster_end_statement_snapshots();
	if (has_remote_transaction())
		return false;
	/* Set first: snapshots that an error leaves must not serve the next statement. */
	statement_ends = before_end;
	take_snapshots(shards);
	return true;
}

static void
keep_rows(KlusterConnection *connection, void *argument)
{
	if (connection->has_snapshot)
		kluster_keep_rows(connection);
}

void
kluster_end_statement_snapshots(void)
{
	void (*before_end)(void) = statement_ends;

	statement_ends = NULL;
	/* In a later transaction with another isolation level, the snapshots would not be those of a statement. */
	if (before_end == NULL || IsolationUsesXactSnapshot())
		return;
	PG_TRY();
	{
		before_end();
		kluster_each_connection(keep_rows, NULL);
	}
	PG_CATCH();
	{
		statement_ends = before_end;
		PG_RE_THROW();
	}
	PG_END_TRY();
	kluster_each_connection(discard_snapshot, NULL);
}
