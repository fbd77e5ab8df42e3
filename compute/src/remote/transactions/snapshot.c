/*
 * snapshot.c: takes the snapshots of several shards while no transaction is committed on only some of them.
 *
 * 1. Close the gate, so that no further transaction is decided (commit_gate.h).
 * 2. List the prepared transactions of the shards. Wait until those that were decided before are committed.
 * 3. Take the snapshots. Each transaction is committed on all of these shards now, or on none.
 * 4. Open the gate.
 *
 * While commits on several shards are rare, steps 2 and 3 are one message, and step 3 is repeated if it came too early.
 *
 * If a compute node has died after its decision, step 2 does not end. The reader then opens the gate, waits alone,
 * finishes the commit itself, and begins again.
 *
 * Without the metadata server there is no gate, but nothing is decided either. The reader then only makes sure that no
 * transaction is prepared before and after step 3.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "base/caught.h"
#include "base/settings.h"
#include "remote/connections/connect.h"
#include "remote/connections/failure.h"
#include "remote/connections/settle.h"
#include "remote/connections/wire.h"
#include "remote/statements/branch.h"
#include "remote/statements/global_transaction.h"
#include "remote/statements/result.h"
#include "remote/transactions/commit_gate.h"
#include "remote/transactions/silence.h"
#include "remote/transactions/snapshot.h"

/* In ms; how long step 2 may keep the gate closed. */
#define GATE_MILLISECONDS 200

/* In ms; how long a reader then leaves the commit to the compute node that has decided it. */
#define OWNER_MILLISECONDS 1000

/* In µs, between two looks at the prepared transactions: behind a closed gate, and with an open one. */
#define SHORT_PAUSE 500L
#define LONG_PAUSE 20000L

/* In seconds, added to kluster.failover_timeout; the time in which the manager finishes a transaction. */
#define MANAGER_SECONDS 30

/* In ms; after this time a statement that needs no shard goes on without snapshots. */
#define UNNEEDED_MILLISECONDS 5000

/* The column of XA RECOVER with the name of a branch. */
#define NAME_COLUMN 3

typedef struct Taking
{
	KlusterPurpose purpose;
	List *needed;
	List *optional;
	List *connections;
	bool has_gate; /* the metadata server has not failed */
	KlusterGate gate;
	uint32 asked; /* the server that an error is about (silence.h) */
	TimestampTz asked_at;
	TimestampTz begun_at;
	uint32 holder;	  /* the shard on which a prepared transaction was last found */
	List *unfinished; /* the transactions that the last attempt could not wait for */
} Taking;

/* Set while a statement has snapshots. */
static void (*statement_ends)(void) = NULL;
static bool are_aside = false;

static void
turn_to(Taking *taking, uint32 server)
{
	taking->asked = server;
	taking->asked_at = GetCurrentTimestamp();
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

/* The preamble alone takes the snapshot. */
static char *
with_snapshot(KlusterConnection *connection, const char *before)
{
	char *text;

	kluster_activate_with_snapshot(connection);
	text = psprintf("%s; %s", before, kluster_with_preamble(connection, "", 1));
	text[strlen(text) - strlen("; ")] = '\0';
	return text;
}

/*
 * The transactions of compute nodes that are prepared on any of the shards. `among`: only these; NIL: all. `then_begins`:
 * each shard takes its snapshot right afterwards.
 */
static List *
prepared_on(Taking *taking, List *among, bool then_begins)
{
	List *results = NIL;
	List *prepared = NIL;
	ListCell *cell;
	ListCell *result;
	char **values;
	unsigned long *lengths;

	foreach(cell, taking->connections)
	{
		KlusterConnection *connection = lfirst(cell);
		const char *sql = then_begins ? with_snapshot(connection, "XA RECOVER") : "XA RECOVER";

		turn_to(taking, connection->key.shard);
		results = lappend(results, kluster_query_start(connection, sql, 1));
	}
	forboth(cell, taking->connections, result, results)
	{
		turn_to(taking, ((KlusterConnection *) lfirst(cell))->key.shard);
		while (kluster_fetch(lfirst(result), &values, &lengths))
		{
			const char *name = values[NAME_COLUMN];
			KlusterGlobalTransaction *transaction = palloc(sizeof(*transaction));

			if (kluster_parse_transaction(name, transaction) && !has_transaction(prepared, name) &&
				(among == NIL || has_transaction(among, name)))
			{
				prepared = lappend(prepared, transaction);
				taking->holder = taking->asked;
			}
		}
		kluster_close(lfirst(result));
	}
	return prepared;
}

/* Returns those of the transactions that are still prepared after the time. */
static List *
await_commits(Taking *taking, List *decided, long pause, int milliseconds)
{
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), milliseconds);

	while (decided != NIL && (decided = prepared_on(taking, decided, false)) != NIL &&
		   GetCurrentTimestamp() < until)
	{
		CHECK_FOR_INTERRUPTS();
		pg_usleep(pause);
	}
	return decided;
}

/*
 * Does what the manager would do later. Most shards answer that they do not know the transaction. One that cannot commit, for
 * example without its replicas, is left out if it is optional.
 */
static void
finish_commits(Taking *taking, List *decided)
{
	ListCell *cell;
	ListCell *transaction;

	foreach(transaction, decided)
	{
		const char *name = ((KlusterGlobalTransaction *) lfirst(transaction))->name;

		foreach(cell, taking->connections)
		{
			KlusterConnection *connection = lfirst(cell);

			turn_to(taking, connection->key.shard);
			(void) kluster_try_execute(connection, kluster_ending_if_writable(name, "COMMIT"), 0);
			if (connection->mysql == NULL)
				kluster_lost(connection);
		}
	}
	if (decided != NIL && prepared_on(taking, decided, false) != NIL &&
		list_member_oid(taking->optional, taking->holder))
	{
		kluster_note_silence(taking->holder);
		taking->optional = list_delete_oid(taking->optional, taking->holder);
	}
}

static bool
is_only_snapshot(const KlusterConnection *connection)
{
	return connection->has_snapshot && !connection->written && !connection->has_read_locks &&
		   connection->prepared == KLUSTER_NOT_PREPARED;
}

static void
send_end(KlusterConnection *connection, void *until)
{
	char sql[128];

	if (!is_only_snapshot(connection) || !connection->begun)
		return;
	kluster_settle(connection, *(TimestampTz *) until);
	snprintf(sql, sizeof(sql), "XA END '%s'; XA ROLLBACK '%s'", connection->xid, connection->xid);
	if (connection->mysql != NULL)
		kluster_send(connection, sql, *(TimestampTz *) until);
}

static void
await_end(KlusterConnection *connection, void *until)
{
	if (!is_only_snapshot(connection))
		return;
	if (connection->begun && !kluster_receive(connection, *(TimestampTz *) until))
		kluster_drop(connection);
	kluster_forget_transaction(connection);
}

static void
find_snapshot(KlusterConnection *connection, void *found)
{
	if (is_only_snapshot(connection))
		*(bool *) found = true;
}

void
kluster_end_snapshots(void)
{
	bool found = false;
	TimestampTz until;

	kluster_each_connection(find_snapshot, &found);
	if (!found)
		return;
	until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), KLUSTER_PATIENCE_MILLISECONDS);
	HOLD_INTERRUPTS();
	kluster_each_connection(send_end, &until);
	kluster_each_connection(await_end, &until);
	RESUME_INTERRUPTS();
}

static void
keep_rows(KlusterConnection *connection, void *argument)
{
	if (is_only_snapshot(connection))
		kluster_keep_rows(connection);
}

void
kluster_give_up_snapshots(void)
{
	kluster_each_connection(keep_rows, NULL);
	kluster_end_snapshots();
}

static bool
try_behind_gate(Taking *taking)
{
	bool is_busy = kluster_gate_is_busy();
	List *prepared;
	List *decided;
	bool was_closed;

	turn_to(taking, KLUSTER_METADATA_SERVER);
	kluster_close_gate(&taking->gate, is_busy);
	prepared = prepared_on(taking, NIL, !is_busy);
	turn_to(taking, KLUSTER_METADATA_SERVER);
	decided = kluster_committed_of(&taking->gate, prepared);
	if (decided != NIL)
		kluster_end_snapshots();
	taking->unfinished = await_commits(taking, decided, SHORT_PAUSE, GATE_MILLISECONDS);
	if (taking->unfinished == NIL && (is_busy || decided != NIL))
		(void) prepared_on(taking, NIL, true);
	was_closed = kluster_open_gate(&taking->gate);
	finish_commits(taking, await_commits(taking, taking->unfinished, LONG_PAUSE, OWNER_MILLISECONDS));
	return was_closed && taking->unfinished == NIL;
}

static bool
try_without_gate(Taking *taking)
{
	List *prepared = prepared_on(taking, NIL, true);

	if (prepared == NIL && (prepared = prepared_on(taking, NIL, false)) == NIL)
		return true;
	if (!TimestampDifferenceExceeds(taking->begun_at, GetCurrentTimestamp(), GATE_MILLISECONDS))
	{
		pg_usleep(LONG_PAUSE);
		return false;
	}
	ereport(kluster_consistent_reads == KLUSTER_CONSISTENT_ON ? ERROR : WARNING,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errmsg("the snapshots of the shards may contain only a part of a transaction"),
			 errdetail("Transaction %s is being committed, and the metadata server does not answer.",
					   ((KlusterGlobalTransaction *) linitial(prepared))->name),
			 errhint("Check the cluster with `kluster status`.")));
	return true;
}

static void
add_connection(Taking *taking, uint32 shard, int patience)
{
	KlusterConnection *connection = kluster_cached_connection(taking->purpose, shard);

	turn_to(taking, shard);
	taking->connections = lappend(taking->connections, connection);
	connection->patience = patience;
	kluster_make_ready(connection);
}

static bool
try_once(Taking *taking)
{
	ListCell *cell;

	foreach(cell, taking->optional)
		add_connection(taking, lfirst_oid(cell), KLUSTER_PATIENCE_MILLISECONDS);
	if (list_length(taking->connections) > 1)
		return taking->has_gate ? try_behind_gate(taking) : try_without_gate(taking);
	(void) prepared_on(taking, NIL, true);
	return true;
}

/* After an error about the server that was asked last: can another attempt succeed, without this server or with its successor? */
static bool
goes_on_after(Taking *taking, int code)
{
	if (ERRCODE_TO_CATEGORY(code) == ERRCODE_OPERATOR_INTERVENTION ||
		code == ERRCODE_T_R_SERIALIZATION_FAILURE)
		return false;
	/* The gate has closed between the rows of one insert (commit_gate.c). */
	if (code == ERRCODE_T_R_DEADLOCK_DETECTED && taking->asked == KLUSTER_METADATA_SERVER)
		return true;
	if (list_member_oid(taking->needed, taking->asked))
		return ERRCODE_TO_CATEGORY(code) == ERRCODE_CONNECTION_EXCEPTION;
	/* Asking a server that refuses at once costs nothing, and finds it as soon as it is back. */
	if (TimestampDifferenceExceeds(taking->asked_at, GetCurrentTimestamp(),
								   KLUSTER_PATIENCE_MILLISECONDS / 2))
		kluster_note_silence(taking->asked);
	if (taking->asked == KLUSTER_METADATA_SERVER)
		taking->has_gate = false;
	else
		taking->optional = list_delete_oid(taking->optional, taking->asked);
	return true;
}

/* Answers may be on their way, and an EXCEPTION block must not continue with some of the snapshots. */
static void
abandon(Taking *taking)
{
	ListCell *cell;

	kluster_abandon_gate(&taking->gate);
	foreach(cell, taking->connections)
	{
		KlusterConnection *connection = lfirst(cell);

		if (connection->begun || connection->in_reply)
			kluster_drop(connection);
		kluster_forget_transaction(connection);
	}
}

static bool
attempt(Taking *taking)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;
	volatile bool done = false;
	ListCell *cell;

	taking->connections = NIL;
	foreach(cell, taking->needed)
		add_connection(taking, lfirst_oid(cell), 0);
	PG_TRY();
	{
		done = try_once(taking);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(caller);
		abandon(taking);
		if (!goes_on_after(taking, geterrcode()))
			PG_RE_THROW();
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
	foreach(cell, taking->connections)
		((KlusterConnection *) lfirst(cell))->patience = 0;
	if (!done)
		kluster_end_snapshots();
	return done;
}

static void
keep_earlier_rows(KlusterConnection *connection, void *purpose)
{
	if (connection->key.purpose == *(KlusterPurpose *) purpose)
		kluster_keep_rows(connection);
}

static void
raise_timeout(const Taking *taking)
{
	ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					errmsg("could not take a consistent snapshot of the shards"),
					taking->unfinished == NIL
						? errdetail("The shards or the metadata server answer too slowly.")
						: errdetail("Transaction %s is committed on only some of them.",
									((KlusterGlobalTransaction *) linitial(taking->unfinished))->name),
					errhint("Check the cluster with `kluster status`.")));
}

static bool
take(KlusterPurpose purpose, List *needed, List *optional)
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "kluster snapshots", ALLOCSET_SMALL_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(context);
	Taking *taking = palloc0(sizeof(Taking));
	bool has_gate;
	ListCell *cell;

	/* Now, because this can take long, and because a failed attempt closes the connections. */
	kluster_each_connection(keep_earlier_rows, &purpose);
	taking->purpose = purpose;
	taking->needed = needed;
	taking->has_gate = !kluster_is_silent(KLUSTER_METADATA_SERVER);
	taking->begun_at = GetCurrentTimestamp();
	foreach(cell, optional)
		if (!kluster_is_silent(lfirst_oid(cell)) && !list_member_oid(needed, lfirst_oid(cell)))
			taking->optional = lappend_oid(taking->optional, lfirst_oid(cell));
	while (!attempt(taking))
	{
		long waited = TimestampDifferenceMilliseconds(taking->begun_at, GetCurrentTimestamp());

		if (needed == NIL && waited > UNNEEDED_MILLISECONDS)
			break;
		if (waited > (kluster_failover_timeout + MANAGER_SECONDS) * 1000L)
			raise_timeout(taking);
	}
	foreach(cell, needed)
		kluster_end_silence(lfirst_oid(cell));
	has_gate = taking->has_gate;
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(context);
	return has_gate;
}

bool
kluster_take_snapshots(List *needed, List *optional)
{
	return take(KLUSTER_DATA, needed, optional);
}

static void
do_nothing(void)
{
}

void
kluster_take_statement_snapshots(List *needed, List *optional, KlusterSnapshotUse use,
								 void (*before_end)(void))
{
	List *shards = list_union_oid(needed, optional);
	ListCell *cell;

	kluster_end_statement_snapshots();
	are_aside = use == KLUSTER_READ_BESIDE_WRITES;
	foreach(cell, shards)
		are_aside |= kluster_cached_connection(KLUSTER_DATA, lfirst_oid(cell))->active;
	/* Set first: snapshots that an error leaves must not serve the next statement. */
	statement_ends = before_end != NULL ? before_end : do_nothing;
	/* A single one begins with the first message. */
	if (list_length(shards) == 1 && !are_aside && use == KLUSTER_READ_AT_ONCE)
		kluster_activate_with_snapshot(kluster_cached_connection(KLUSTER_DATA, linitial_oid(shards)));
	else
		(void) take(are_aside ? KLUSTER_SNAPSHOT : KLUSTER_DATA, needed, optional);
}

bool
kluster_has_snapshots_aside(void)
{
	return statement_ends != NULL && are_aside;
}

bool
kluster_has_statement_snapshot(uint32 shard)
{
	return statement_ends != NULL &&
		   kluster_cached_connection(are_aside ? KLUSTER_SNAPSHOT : KLUSTER_DATA, shard)->has_snapshot;
}

KlusterConnection *
kluster_snapshot_aside(uint32 shard)
{
	KlusterConnection *connection = kluster_cached_connection(KLUSTER_SNAPSHOT, shard);

	return connection->has_snapshot ? kluster_reach(KLUSTER_SNAPSHOT, shard) : NULL;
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
		kluster_give_up_snapshots();
	}
	PG_CATCH();
	{
		statement_ends = before_end;
		PG_RE_THROW();
	}
	PG_END_TRY();
}
