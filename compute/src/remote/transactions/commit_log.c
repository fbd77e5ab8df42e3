/*
 * commit_log.c: records and reads commit decisions.
 *
 * The unique key (comp_node_id, txn_id) allows one decision per transaction: 'commit' by the compute node or
 * 'abort' by the manager, whichever is inserted first. If the answer to the insert is lost, or the metadata
 * server was replaced, the insert is repeated and the row is read. Only one of the two inserts can succeed,
 * so the result is certain.
 *
 * With schema changes, the insert is a part of their MySQL transaction, which cannot be continued after a
 * lost connection. In this case the second insert is 'abort'.
 */
#include "postgres.h"

#include <mysqld_error.h>

#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "base/caught.h"
#include "base/quote.h"
#include "base/settings.h"
#include "remote/connections/failure.h"
#include "remote/connections/settle.h"
#include "remote/connections/wire.h"
#include "remote/statements/global_transaction.h"
#include "remote/transactions/commit_log.h"
#include "remote/transactions/decision_queue.h"
#include "topology/topology.h"

/* In µs, between attempts to reach the metadata server. */
#define PAUSE_MICROSECONDS 200000L

/* In ms; minimum time, regardless of kluster.failover_timeout. */
#define SHORTEST_MILLISECONDS 5000L

void
kluster_open_commit_log(bool has_ddl)
{
	KlusterConnection *connection;

	if (!has_ddl && kluster_has_decision_writer())
		return;
	connection = kluster_metadata_connection();

	/* An unread result would block the connection for the decision. */
	if (connection->in_reply)
	{
		kluster_settle(connection, 0);
		kluster_metadata_connection();
	}
}

void
kluster_append_commit_log(StringInfo out)
{
	const KlusterTopology *topology = kluster_topology();

	kluster_append_identifier(out, topology->metadata_database);
	appendStringInfoChar(out, '.');
	kluster_append_identifier(out, psprintf("commit_log_%s", topology->cluster_name));
}

/* Inserts all decisions or none. Returns MySQL's error code; 0 on success; CR_* if the outcome is unknown. */
static unsigned int
insert_decisions(KlusterConnection *connection, const List *rows, const char *command, TimestampTz until)
{
	StringInfoData sql;
	unsigned int code = 0;
	const ListCell *cell;

	initStringInfo(&sql);
	appendStringInfoString(&sql, "INSERT INTO ");
	kluster_append_commit_log(&sql);
	appendStringInfoString(&sql, " (comp_node_id, txn_id, next_txn_cmd, written_shards) VALUES ");
	foreach(cell, rows)
	{
		const KlusterLogRow *row = lfirst(cell);

		appendStringInfo(&sql, "%s(%u, " UINT64_FORMAT ", '%s', ", cell == list_head(rows) ? "" : ", ",
						 row->transaction.comp_id, kluster_transaction_number(&row->transaction), command);
		kluster_append_literal(&sql, row->shards, strlen(row->shards));
		appendStringInfoChar(&sql, ')');
	}
	kluster_settle(connection, until);
	if (connection->mysql == NULL || !kluster_try_execute(connection, sql.data, until))
		code = kluster_error_code(connection);
	pfree(sql.data);
	return code;
}

/* Reads the decision about a transaction. */
static KlusterDecision
read_decision(KlusterConnection *connection, const KlusterGlobalTransaction *transaction)
{
	StringInfoData sql;
	KlusterResult *result;
	KlusterDecision decision = KLUSTER_UNDECIDED;
	char **values;
	unsigned long *lengths;

	initStringInfo(&sql);
	appendStringInfoString(&sql, "SELECT next_txn_cmd FROM ");
	kluster_append_commit_log(&sql);
	appendStringInfo(&sql, " WHERE comp_node_id = %u AND txn_id = " UINT64_FORMAT, transaction->comp_id,
					 kluster_transaction_number(transaction));
	result = kluster_query(connection, sql.data);
	if (kluster_fetch(result, &values, &lengths) && values[0] != NULL)
		decision = strcmp(values[0], "commit") == 0 ? KLUSTER_DECIDED_COMMIT : KLUSTER_DECIDED_ABORT;
	kluster_close(result);
	return decision;
}

/* One attempt to find the decision after the answer to an insert was lost. `again`: it may still be a commit. */
static KlusterDecision
try_to_find_out(const KlusterGlobalTransaction *transaction, const char *shards, bool again,
				TimestampTz until)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;
	volatile KlusterDecision decision = KLUSTER_UNDECIDED;

	PG_TRY();
	{
		KlusterConnection *connection = kluster_metadata_connection();
		KlusterLogRow row = {*transaction, again ? shards : "[]"};

		switch (insert_decisions(connection, list_make1(&row), again ? "commit" : "abort", until))
		{
			case 0:
				decision = again ? KLUSTER_DECIDED_COMMIT : KLUSTER_DECIDED_ABORT;
				break;
			case ER_DUP_ENTRY:
				decision = read_decision(connection, transaction);
				break;
			default:
				kluster_drop(connection);
		}
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(caller);
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
	return decision;
}

bool
kluster_write_commits(KlusterConnection *connection, const List *rows, TimestampTz until)
{
	unsigned int code;

	/* A deadlock or a lock timeout leaves nothing behind. */
	do
		code = insert_decisions(connection, rows, "commit", until);
	while ((code == ER_LOCK_DEADLOCK || code == ER_LOCK_WAIT_TIMEOUT) && GetCurrentTimestamp() < until);
	if (code != 0 && code != ER_DUP_ENTRY)
		kluster_drop(connection);
	return code == 0;
}

/* The insert is a part of the MySQL transaction with the schema changes, so it is not repeated. */
static bool
commit_with_definitions(KlusterLogRow *row, const KlusterLogTransaction *ddl, TimestampTz until)
{
	KlusterConnection *connection = kluster_metadata_connection();

	/* A new session lacks that transaction, and would commit the decision alone. */
	if ((connection->mysql->server_status & SERVER_STATUS_IN_TRANS) != 0 &&
		insert_decisions(connection, list_make1(row), "commit", until) == 0 && ddl->commit(until))
		return true;
	kluster_drop(connection);
	return false;
}

static bool
commit_rows(KlusterLogRow *row, TimestampTz until)
{
	if (!kluster_has_decision_writer())
		return kluster_write_commits(kluster_metadata_connection(), list_make1(row), until);
	kluster_round_trips++;
	return kluster_hand_over_decision(row);
}

KlusterDecision
kluster_decide_commit(const KlusterGlobalTransaction *transaction, const char *shards,
					  const KlusterLogTransaction *ddl)
{
	long milliseconds = Max(kluster_failover_timeout * 1000L, SHORTEST_MILLISECONDS);
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), milliseconds);
	KlusterLogRow row = {*transaction, shards};
	KlusterDecision decision = KLUSTER_UNDECIDED;

	if (ddl != NULL ? commit_with_definitions(&row, ddl, until) : commit_rows(&row, until))
		return KLUSTER_DECIDED_COMMIT;
	for (;;)
	{
		decision = try_to_find_out(transaction, shards, ddl == NULL, until);
		if (decision != KLUSTER_UNDECIDED || GetCurrentTimestamp() >= until)
			return decision;
		pg_usleep(PAUSE_MICROSECONDS);
	}
}
