/*
 * two_phase.c: ends the remote transactions.
 *
 * COMMIT runs in PostgreSQL's pre-commit event, where an error still aborts the transaction:
 *
 * - No shard was written: the branches that have only read are ended. Schema changes, if there are any, are
 *   committed (ddl_work.h).
 * - One shard was written: XA COMMIT ... ONE PHASE there. If the answer is lost, the client gets "outcome
 *   unknown" (08007), as from any server that dies during a commit.
 * - Several shards were written:
 *     1. XA PREPARE on each of them.
 *     2. Insert 'commit' into the commit log. This is the decision.
 *     3. XA COMMIT on each of them.
 *     4. PostgreSQL's own commit.
 *
 * If this backend, its PostgreSQL server or its machine dies:
 *
 * - before or during step 1: MySQL rolls back branches that are not prepared when their connection ends. For
 *   prepared ones the manager finds no decision, so it records 'abort' and rolls them back.
 * - between steps 1 and 2: the same. If this backend was only slow, its insert of 'commit' conflicts with the
 *   manager's row, and it rolls back.
 * - between steps 2 and 3, or during step 3: the manager finds 'commit' and commits the remaining branches.
 * - between steps 3 and 4: the shards are committed. Changes in PostgreSQL itself are lost: temporary tables,
 *   which end with the session anyway, and settings. Schema changes have their own log. Committing PostgreSQL
 *   first would be worse, because later errors could no longer abort the transaction.
 *
 * If the primary of a shard dies:
 *
 * - during step 1: an error is raised, and all other branches are rolled back. If the shard has prepared its
 *   branch and comes back, the manager rolls the branch back.
 * - after step 1: a prepared branch survives the crash. It also exists on the replica that is promoted,
 *   because XA PREPARE is in the binary log and was acknowledged. It is ended only on a writable server.
 *
 * If the metadata server dies in step 2: see commit_log.c. If the decision cannot be found in time, the
 * client gets 08007, and the branches stay prepared for the manager.
 *
 * After the decision nothing may raise an error. Interrupts are held. A failed XA COMMIT is repeated until
 * kluster.failover_timeout; then it becomes a warning, and the manager commits the branch.
 */
#include "postgres.h"

#include <mysqld_error.h>

#include "access/xact.h"
#include "miscadmin.h"
#include "utils/timestamp.h"

#include "base/assertion.h"
#include "base/caught.h"
#include "base/fault.h"
#include "base/settings.h"
#include "remote/connections/connect.h"
#include "remote/connections/failure.h"
#include "remote/connections/footprint.h"
#include "remote/connections/settle.h"
#include "remote/connections/wait.h"
#include "remote/connections/wire.h"
#include "remote/statements/branch.h"
#include "remote/transactions/isolation.h"
#include "remote/transactions/term.h"
#include "remote/transactions/two_phase.h"

/* In µs, between attempts to commit a branch whose shard does not answer. */
#define PAUSE_MICROSECONDS 200000L

typedef struct Participants
{
	List *writers;
	List *readers;
} Participants;

static void
collect(KlusterConnection *connection, void *argument)
{
	Participants *participants = argument;

	/* A query whose rows nobody reads would keep its tables locked while the session is idle. */
	if (connection->key.purpose == KLUSTER_DATA && !connection->active && connection->in_reply &&
		connection->stream == NULL)
		kluster_settle(connection, kluster_cleanup_end());
	if (connection->key.purpose != KLUSTER_DATA || !connection->active)
		return;
	if (connection->doomed || (connection->begun && connection->mysql == NULL))
		kluster_lost(connection);
	if (connection->failure != NULL)
		ReThrowError(connection->failure);
	kluster_await(connection);
	KLUSTER_ASSERT(!connection->begun || strcmp(connection->xid, kluster_current_transaction()->name) == 0);
	if (!connection->begun)
		kluster_forget_transaction(connection);
	else if (connection->written)
		participants->writers = lappend(participants->writers, connection);
	else
		participants->readers = lappend(participants->readers, connection);
}

/* Ends a branch that has only read. This also proves that it still had its locks. */
static void
end_reader(KlusterConnection *connection)
{
	kluster_settle(connection, 0);
	if (connection->mysql == NULL)
		kluster_lost(connection);
	connection->prepared = KLUSTER_ENDING;
	if (!kluster_try_execute(connection, psprintf("XA END '%s'", connection->xid), 0))
		kluster_fail(connection, "XA END");
}

/* Releases the locks of a branch that has only read; the decision does not depend on it. */
static void
release_reader(KlusterConnection *connection)
{
	char *sql = psprintf("XA COMMIT '%s' ONE PHASE", connection->xid);

	KLUSTER_ASSERT(!connection->written && connection->prepared == KLUSTER_ENDING);
	if (!kluster_try_execute(connection, sql, kluster_cleanup_end()))
		kluster_drop(connection);
	kluster_forget_transaction(connection);
}

bool
kluster_try_commit(KlusterConnection *connection, const char *sql, TimestampTz until)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;
	volatile bool is_committed = false;

	kluster_send(connection, sql, until);
	PG_TRY();
	{
		is_committed = kluster_receive(connection, until);
	}
	PG_CATCH();
	{
		if (geterrcode() != ERRCODE_QUERY_CANCELED)
			PG_RE_THROW();
		MemoryContextSwitchTo(caller);
		kluster_dismiss_error(held);
		HOLD_INTERRUPTS();
		is_committed = kluster_receive(connection, kluster_cleanup_end());
		InterruptPending = QueryCancelPending = true;
		RESUME_INTERRUPTS();
	}
	PG_END_TRY();
	return is_committed;
}

static void
commit_in_one_phase(KlusterConnection *connection)
{
	char *sql = psprintf("XA END '%s'; XA COMMIT '%s' ONE PHASE", connection->xid, connection->xid);
	unsigned int code;

	kluster_settle(connection, 0);
	if (connection->mysql == NULL)
		kluster_lost(connection);
	kluster_fault("before_commit");
	CHECK_FOR_INTERRUPTS();
	connection->prepared = KLUSTER_ENDING;
	if (kluster_try_commit(connection, sql, 0))
	{
		kluster_fault("after_commit");
		kluster_forget_transaction(connection);
		return;
	}
	code = kluster_error_code(connection);
	if (!kluster_is_connection_failure(code) || code == KLUSTER_GROUP_MOVES)
		kluster_fail(connection, sql);
	ereport(ERROR, (errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
					errmsg("%s: %s during the commit: the result is unknown", connection->label,
						   kluster_loss(connection)),
					errdetail_internal("MySQL error %u.", code)));
}

static void
prepare_together(List *writers)
{
	ListCell *cell;

	foreach(cell, writers)
	{
		KlusterConnection *connection = lfirst(cell);
		char *sql;

		kluster_settle(connection, 0);
		if (connection->mysql == NULL)
			kluster_lost(connection);
		sql = psprintf("XA END '%s'; XA PREPARE '%s'", connection->xid, connection->xid);
		connection->prepared = KLUSTER_PREPARING;
		kluster_send(connection, sql, 0);
		if (cell == list_head(writers))
			kluster_fault("during_prepare");
	}
	foreach(cell, writers)
	{
		KlusterConnection *connection = lfirst(cell);

		if (!kluster_receive(connection, 0))
			kluster_fail(connection, "XA PREPARE");
		connection->prepared = KLUSTER_PREPARED;
	}
}

static List *
with_changes(List *writers)
{
	List *changing = NIL;
	ListCell *cell;

	foreach(cell, writers)
		if (kluster_footprint(lfirst(cell))->stored_level != 0)
			changing = lappend(changing, lfirst(cell));
	return changing;
}

/*
 * MySQL releases the locks of a branch without changes when it is prepared. Whoever gets one of them must find the other branches
 * prepared already (commit_wait.h).
 */
static void
prepare_all(List *writers)
{
	List *changing = with_changes(writers);

	kluster_fault("before_prepare");
	prepare_together(changing);
	prepare_together(list_difference_ptr(writers, changing));
	kluster_confirm_terms(changing);
	kluster_fault("after_prepare");
}

/* One more attempt to commit a branch on the current primary; true on success. */
static bool
commit_again(KlusterConnection *connection, const char *sql, TimestampTz until)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;
	volatile bool done = false;

	PG_TRY();
	{
		kluster_reopen(connection);
		done = kluster_try_execute(connection, sql, until) || kluster_error_code(connection) == ER_XAER_NOTA;
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(caller);
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
	return done;
}

static void
insist(KlusterConnection *connection, TimestampTz until)
{
	char *sql = kluster_ending_if_writable(connection->xid, "COMMIT");

	do
	{
		kluster_drop(connection);
		if (commit_again(connection, sql, until))
			return;
		pg_usleep(PAUSE_MICROSECONDS);
	} while (GetCurrentTimestamp() < until);
	kluster_drop(connection);
	ereport(WARNING, (errcode(ERRCODE_WARNING),
					  errmsg("%s does not answer: the cluster manager will commit transaction %s there",
							 connection->label, connection->xid)));
}

/* Called after the decision, so it must not fail. */
static void
commit_all(List *writers)
{
	TimestampTz until =
		TimestampTzPlusMilliseconds(GetCurrentTimestamp(), Max(kluster_failover_timeout, 5) * 1000L);
	ListCell *cell;

	foreach(cell, writers)
	{
		KlusterConnection *connection = lfirst(cell);

		KLUSTER_ASSERT(connection->prepared == KLUSTER_MAY_COMMIT && !INTERRUPTS_CAN_BE_PROCESSED());
		kluster_send(connection, psprintf("XA COMMIT '%s'", connection->xid), until);
		if (cell == list_head(writers))
			kluster_fault("during_commit");
	}
	foreach(cell, writers)
	{
		KlusterConnection *connection = lfirst(cell);

		if (!kluster_receive(connection, until))
			insist(connection, until);
		kluster_forget_transaction(connection);
	}
	kluster_fault("after_commit");
}

static char *
shard_list(List *writers)
{
	StringInfoData out;
	ListCell *cell;

	initStringInfo(&out);
	foreach(cell, writers)
	{
		KlusterConnection *connection = lfirst(cell);

		appendStringInfo(&out, "%c%u", out.len == 0 ? '[' : ',', connection->key.shard);
	}
	appendStringInfoChar(&out, ']');
	return out.data;
}

static void
change_state(List *writers, KlusterPrepared from, KlusterPrepared to)
{
	ListCell *cell;

	foreach(cell, writers)
	{
		KlusterConnection *connection = lfirst(cell);

		KLUSTER_ASSERT(connection->prepared == from);
		connection->prepared = to;
	}
}

/* If the session ends meanwhile, the state keeps roll_back() away from the branches. */
static KlusterDecision
decide(List *writers, const char *shards, const KlusterLogTransaction *ddl)
{
	volatile KlusterDecision decision = KLUSTER_DECIDED_ABORT;

	change_state(writers, KLUSTER_PREPARED, KLUSTER_MAY_COMMIT);
	PG_TRY();
	{
		decision = kluster_decide_commit(kluster_current_transaction(), shards, ddl);
	}
	PG_FINALLY();
	{
		/* Also after an error, which is raised only before a decision is sent. */
		if (decision == KLUSTER_DECIDED_ABORT)
			change_state(writers, KLUSTER_MAY_COMMIT, KLUSTER_PREPARED);
	}
	PG_END_TRY();
	return decision;
}

/* Lets the manager end the branches. They stay in the transaction, so it cannot go on if the error is caught. */
static void
leave_in_doubt(List *writers)
{
	ListCell *cell;

	foreach(cell, writers)
		kluster_drop(lfirst(cell));
}

static void
commit_in_two_phases(List *writers, const KlusterLogTransaction *ddl)
{
	const KlusterGlobalTransaction *current = kluster_current_transaction();
	char *shards = shard_list(writers);
	KlusterDecision decision;

	kluster_open_commit_log(ddl != NULL);
	prepare_all(writers);
	HOLD_INTERRUPTS();
	decision = decide(writers, shards, ddl);
	if (decision == KLUSTER_DECIDED_COMMIT)
	{
		kluster_fault("after_decision");
		commit_all(writers);
	}
	else if (decision == KLUSTER_UNDECIDED)
		leave_in_doubt(writers);
	RESUME_INTERRUPTS();
	if (decision == KLUSTER_DECIDED_ABORT)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 ddl == NULL
					 ? errmsg("the cluster manager has rolled back transaction %s before the commit",
							  current->name)
					 : errmsg("transaction %s was rolled back: the metadata server could not commit its DDL",
							  current->name),
				 errhint("Run the transaction again.")));
	if (decision == KLUSTER_UNDECIDED)
		ereport(ERROR, (errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
						errmsg("the metadata server does not answer: the result of transaction %s is unknown",
							   current->name),
						errhint("The cluster manager ends it as soon as the metadata server answers.")));
}

static void
commit_definitions(const KlusterLogTransaction *ddl)
{
	CHECK_FOR_INTERRUPTS();
	PG_TRY();
	{
		ddl->commit_alone();
	}
	PG_CATCH();
	{
		if (ERRCODE_TO_CATEGORY(geterrcode()) == ERRCODE_CONNECTION_EXCEPTION ||
			geterrcode() == ERRCODE_QUERY_CANCELED)
			ereport(
				ERROR,
				(errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
				 errmsg("the metadata server does not answer: the DDL of this transaction may be committed"),
				 errhint("If it is, this compute node applies it as soon as the metadata server answers.")));
		PG_RE_THROW();
	}
	PG_END_TRY();
}

/* A branch without changes needs no acknowledgement, so a former primary would commit it. */
static void
note_reliance(const Participants *participants)
{
	List *changing = with_changes(participants->writers);
	ListCell *cell;

	foreach(cell, list_difference_ptr(participants->writers, changing))
		kluster_rely_on(lfirst(cell));
	foreach(cell, participants->readers)
	{
		const KlusterConnection *reader = lfirst(cell);

		if (reader->has_read_locks || (IsolationIsSerializable() && (reader->used || !reader->has_snapshot)))
			kluster_rely_on(reader);
	}
	kluster_announce_terms(changing);
}

void
kluster_commit_shards(const KlusterLogTransaction *ddl)
{
	Participants participants = {NIL, NIL};
	ListCell *cell;

	kluster_require_complete();
	kluster_each_connection(collect, &participants);
	foreach(cell, participants.readers)
		end_reader(lfirst(cell));
	note_reliance(&participants);
	if (list_length(participants.writers) == 1 && ddl == NULL &&
		(participants.readers == NIL || !kluster_commits_through_gate()))
	{
		kluster_confirm_terms(with_changes(participants.writers));
		commit_in_one_phase(linitial(participants.writers));
	}
	else if (participants.writers != NIL)
		commit_in_two_phases(participants.writers, ddl);
	else if (ddl != NULL)
		commit_definitions(ddl);
	HOLD_INTERRUPTS();
	foreach(cell, participants.readers)
		release_reader(lfirst(cell));
	RESUME_INTERRUPTS();
	kluster_end_global_transaction();
}

/* The answer to XA PREPARE is missing or was lost, so the branch may be prepared. */
static void
undo_prepare(KlusterConnection *connection)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;

	if (connection->mysql != NULL && connection->in_reply &&
		!kluster_receive(connection, kluster_cleanup_end()))
		kluster_drop(connection);
	PG_TRY();
	{
		bool is_lost = connection->mysql == NULL;
		char *sql = is_lost ? kluster_ending_if_writable(connection->xid, "ROLLBACK")
							: psprintf("XA ROLLBACK '%s'", connection->xid);

		if (is_lost)
			kluster_reopen(connection);
		if (!kluster_try_execute(connection, sql, kluster_cleanup_end()))
			kluster_drop(connection);
	}
	PG_CATCH();
	{
		/* The manager will end the branch. */
		MemoryContextSwitchTo(caller);
		kluster_dismiss_error(held);
	}
	PG_END_TRY();
}

static void
roll_back(KlusterConnection *connection, void *argument)
{
	if (connection->prepared == KLUSTER_PREPARING || connection->prepared == KLUSTER_PREPARED)
		undo_prepare(connection);
	else if (connection->prepared == KLUSTER_ENDING || connection->prepared == KLUSTER_MAY_COMMIT)
		kluster_drop(connection);
	else if (connection->begun)
		kluster_undo_branch(connection);
	else
		kluster_settle(connection, kluster_cleanup_end());
	kluster_forget_transaction(connection);
}

void
kluster_roll_back_shards(void)
{
	kluster_each_connection(roll_back, NULL);
	kluster_end_global_transaction();
}
