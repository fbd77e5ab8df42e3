/*
 * commit_gate.c: the gate is a lock on the end of the commit log.
 *
 * The log's primary key begins with an increasing number, so each decision is inserted behind the last row. A locking
 * read of that gap makes these inserts wait. Writers do nothing for the gate, and pay nothing while nobody closes it.
 *
 * An insert that got its number earlier can still pass. Its transaction was prepared before, so the caller finds it on
 * the shards and asks for its decision. That read is a locking one too: it waits for the insert, or keeps it out.
 * If the gate has stopped an insert of several decisions halfway, this is a deadlock, and the one that MySQL ends begins again.
 */
#include "postgres.h"

#include "port/atomics.h"
#include "storage/shmem.h"
#include "utils/timestamp.h"

#include "base/quote.h"
#include "base/shared_memory.h"
#include "remote/connections/connect.h"
#include "remote/connections/wait.h"
#include "remote/connections/wire.h"
#include "remote/statements/global_transaction.h"
#include "remote/transactions/commit_gate.h"
#include "remote/transactions/commit_log.h"
#include "remote/transactions/silence.h"
#include "topology/topology.h"

/* The gate has its own connection, because the usual one may be in a transaction with DDL. */
#define GATE_CONNECTION 1

/* The metadata server opens the gate of a backend that has been silent for this time. */
#define SILENT_SECONDS 2

/* Its time-out between two uses; longer than any rest (rest.h). */
#define IDLE_SECONDS 30

/* In ms; shorter than a failover of the metadata server, whose new primary would not know the gate. */
#define LONGEST_MILLISECONDS 1000

/*
 * The locks of readers do not conflict, so together they could keep the gate closed for ever. So they take turns for this time
 * (in ms) after one of them has met a prepared transaction, which may be waiting at the gate.
 */
#define BUSY_MILLISECONDS 100

/* They do not meet the transactions of shards that they do not read. So they also take turns in a quarter of every 40 ms. */
#define IS_TIME_FOR_TURNS "MICROSECOND(NOW(6)) % 40000 < 10000"

/* In seconds; then a reader goes on without its turn. Shorter than KLUSTER_PATIENCE_MILLISECONDS. */
#define TURN_SECONDS 1

/* When a reader has last met a prepared transaction. */
static pg_atomic_uint64 *met_at = NULL;

static void
begin(void)
{
	bool found;

	met_at = ShmemInitStruct("kluster gate", sizeof(*met_at), &found);
	if (!found)
		pg_atomic_init_u64(met_at, 0);
}

void
kluster_gate_init(void)
{
	kluster_share(sizeof(*met_at), NULL, begin);
}

bool
kluster_gate_is_busy(void)
{
	return GetCurrentTimestamp() <
		   TimestampTzPlusMilliseconds((TimestampTz) pg_atomic_read_u64(met_at), BUSY_MILLISECONDS);
}

static char *
turn_name(void)
{
	return psprintf("'kluster_gate_%u'", kluster_topology()->cluster_id);
}

void
kluster_close_gate(KlusterGate *gate, bool is_busy)
{
	StringInfoData sql;

	gate->connection = kluster_cached_connection(KLUSTER_METADATA, GATE_CONNECTION);
	gate->connection->patience = KLUSTER_PATIENCE_MILLISECONDS;
	kluster_make_ready(gate->connection);
	initStringInfo(&sql);
	appendStringInfo(&sql,
					 "SET SESSION wait_timeout = %d, transaction_isolation = 'REPEATABLE-READ',"
					 " @turn = IF(%s, GET_LOCK(%s, %d), 0); START TRANSACTION; SELECT 1 FROM ",
					 SILENT_SECONDS, is_busy ? "TRUE" : IS_TIME_FOR_TURNS, turn_name(), TURN_SECONDS);
	kluster_append_commit_log(&sql);
	appendStringInfo(&sql, " FORCE INDEX (PRIMARY) WHERE id >= " INT64_FORMAT " FOR SHARE", PG_INT64_MAX);
	kluster_execute(gate->connection, sql.data, NULL);
	gate->closed_at = GetCurrentTimestamp();
}

static char *
decisions_query(List *transactions)
{
	StringInfoData sql;
	ListCell *cell;

	initStringInfo(&sql);
	foreach(cell, transactions)
	{
		const KlusterGlobalTransaction *transaction = lfirst(cell);

		/* One query for each, because MySQL could read and lock the whole log for a list of keys. */
		appendStringInfo(&sql, "%s(SELECT %d, next_txn_cmd FROM ", sql.len == 0 ? "" : " UNION ALL ",
						 foreach_current_index(cell));
		kluster_append_commit_log(&sql);
		appendStringInfo(&sql, " WHERE comp_node_id = %u AND txn_id = " UINT64_FORMAT " FOR SHARE)",
						 transaction->comp_id, kluster_transaction_number(transaction));
	}
	return sql.data;
}

List *
kluster_committed_of(KlusterGate *gate, List *transactions)
{
	List *committed = NIL;
	KlusterResult *result;
	char **values;
	unsigned long *lengths;

	if (transactions == NIL)
		return NIL;
	pg_atomic_write_u64(met_at, (uint64) GetCurrentTimestamp());
	result = kluster_query(gate->connection, decisions_query(transactions));
	while (kluster_fetch(result, &values, &lengths))
		if (strcmp(values[1], "commit") == 0)
			committed = lappend(committed, list_nth(transactions, atoi(values[0])));
	kluster_close(result);
	return committed;
}

bool
kluster_open_gate(KlusterGate *gate)
{
	KlusterConnection *connection = gate->connection;
	bool in_time = !TimestampDifferenceExceeds(gate->closed_at, GetCurrentTimestamp(), LONGEST_MILLISECONDS);
	char *sql = psprintf("COMMIT; SET @turn = RELEASE_LOCK(%s), SESSION wait_timeout = %d", turn_name(),
						 IDLE_SECONDS);

	if (!kluster_try_execute(connection, sql, 0))
	{
		kluster_abandon_gate(gate);
		return false;
	}
	gate->connection = NULL;
	in_time = in_time && !kluster_has_moved(connection);
	kluster_rest(connection);
	return in_time;
}

void
kluster_abandon_gate(KlusterGate *gate)
{
	if (gate->connection != NULL)
		kluster_drop(gate->connection);
	gate->connection = NULL;
}
