/*
 * ddl_work.c: the schema changes of one transaction: steps on the shards, entries of the log, and their
 * completion at the end of the transaction (see ddl_work.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/latch.h"
#include "storage/lmgr.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "base/caught.h"
#include "remote/transactions/commit_log.h"
#include "remote/connection.h"
#include "remote/statements/branch.h"
#include "remote/statements/contention.h"
#include "remote/statements/script.h"
#include "definitions/log/ddl_applied.h"
#include "base/ddl_settings.h"
#include "definitions/log/ddl_right.h"
#include "definitions/log/ddl_savepoint.h"
#include "definitions/log/ddl_shared.h"
#include "definitions/log/ddl_step.h"
#include "definitions/log/ddl_store.h"
#include "definitions/log/ddl_undo.h"
#include "definitions/log/ddl_work.h"
#include "base/fault.h"
#include "base/quote.h"
#include "remote/connections/wire.h"
#include "table/shape_text.h"
#include "topology/topology.h"

/* An entry for the log. */
typedef struct Entry
{
	KlusterLogEntry entry;
	SubTransactionId owner;
} Entry;

/* A sequence that is restarted. */
typedef struct Restart
{
	Oid sequence;
	KlusterPositionText position;
	SubTransactionId owner;
} Restart;

/* Data to append to the log. */
typedef struct Appending
{
	List *entries;	  /* of KlusterLogEntry */
	List *statements; /* executed with them */
} Appending;

/* State of the current transaction; all zero without schema changes. */
static struct
{
	MemoryContext context;
	bool locked;
	bool begun; /* ... and this compute node is up to date */
	uint64 token;
	int marks;
	List *steps;	  /* of KlusterStep */
	List *entries;	  /* of Entry */
	List *restarts;	  /* of Restart */
	List *blocked;	  /* shards with intents that could not be ended */
	Appending append; /* data for the log, set before the commit */
	uint64 appended;  /* id of the last entry sent to the log; 0: not yet */
	bool open;		  /* ... and not committed yet */
} work;

static uint64
number_before_work(void)
{
	return kluster_ddl_progress().applied;
}

/* Refuses further statements on this shard, because pending work there could affect their results. */
static void
block_shard(uint32 shard)
{
	MemoryContext caller = MemoryContextSwitchTo(work.context);

	work.blocked = list_append_unique_int(work.blocked, (int) shard);
	MemoryContextSwitchTo(caller);
}

static void
refuse_blocked(uint32 shard)
{
	if (list_member_int(work.blocked, (int) shard))
		ereport(
			ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errmsg("shard %u accepts no DDL: an earlier, interrupted statement could not be completed there",
					shard),
			 errhint("Try again when the shard is available.")));
}

/* The lock was lost between two statements; the next attempt takes it again. */
static void
fail_without_right(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_CONNECTION_FAILURE), errmsg("the connection to the metadata server was lost")));
}

/* Without the lock, the intents could be those of a running transaction, whose work must not be undone. */
static void
attempt_left_behind(void *argument)
{
	List **intents = argument;

	if (kluster_right_is_lost())
	{
		kluster_right_take();
		kluster_store_lock_older();
	}
	*intents = kluster_store_intents();
	if (kluster_right_is_lost())
		fail_without_right();
}

/*
 * Completes or undoes the work of a dead lock holder. The intents of unreachable shards are kept for later.
 */
static void
end_left_behind(void)
{
	List *intents;
	ListCell *cell;

	kluster_insist(attempt_left_behind, &intents);
	/* In reverse order. */
	for (int i = list_length(intents) - 1; i >= 0; i--)
	{
		KlusterIntent *intent = list_nth(intents, i);

		if (intent->committed || list_member_int(work.blocked, (int) intent->shard))
			continue;
		if (kluster_end_statement(intent) && kluster_take_back(intent))
			kluster_store_forget_intent(intent->id);
		else
			block_shard(intent->shard);
	}
	foreach(cell, intents)
	{
		KlusterIntent *intent = lfirst(cell);

		if (!intent->committed)
			continue;
		if (kluster_finish(intent))
			kluster_store_forget_intent(intent->id);
		else
			block_shard(intent->shard);
	}
}

/* Waits until this compute node has applied the definitions of others. */
static void
catch_up(uint64 newest)
{
	kluster_ddl_note_newest(newest);
	kluster_ddl_wake_launcher();
	if (!kluster_ddl_await(newest, kluster_ddl_lock_timeout * 1000))
		ereport(
			ERROR,
			(errcode(ERRCODE_LOCK_NOT_AVAILABLE),
			 errmsg("this compute node has not applied the DDL of other compute nodes within %d seconds",
					kluster_ddl_lock_timeout),
			 errdetail("Entry " UINT64_FORMAT " of the log is the newest, " UINT64_FORMAT
					   " the last applied.",
					   newest, kluster_ddl_progress().applied),
			 errhint(
				 "The cause may be a lock of an open transaction, or a statement that fails: see the server's log.")));
}

void
kluster_work_begin(void)
{
	uint64 newest;

	if (work.begun)
		return;
	if (work.context == NULL)
		work.context = AllocSetContextCreate(TopMemoryContext, "kluster definitions", ALLOCSET_SMALL_SIZES);
	/*
	 * If an earlier attempt has failed after taking the lock and the transaction continues from a savepoint,
	 * the next definition continues here.
	 */
	if (!work.locked)
		kluster_right_take();
	work.locked = true;
	kluster_store_lock_older();
	work.token = kluster_store_new_token();
	end_left_behind();
	newest = kluster_store_newest();
	catch_up(newest);
	kluster_right_begin(work.token, newest);
	work.begun = true;
}

uint64
kluster_work_token(void)
{
	return kluster_replay_token() != 0 ? kluster_replay_token() : work.token;
}

char *
kluster_work_mark(void)
{
	return psprintf("kluster " UINT64_FORMAT ".%d", work.token, ++work.marks);
}

static char *
kept(const char *text)
{
	return text == NULL ? NULL : MemoryContextStrdup(work.context, text);
}

/*
 * Undoes all steps, or those of rolled back subtransactions. After a failure the earlier steps on this shard must wait, because
 * they expect its tables as they were. Returns whether all are undone.
 */
static bool
take_back_steps(bool only_cancelled)
{
	List *stuck = NIL;

	for (int i = list_length(work.steps) - 1; i >= 0; i--)
	{
		KlusterStep *step = list_nth(work.steps, i);

		if ((only_cancelled && !step->cancelled) || list_member_int(stuck, (int) step->intent.shard))
			continue;
		if (!kluster_take_back(&step->intent))
		{
			stuck = lappend_int(stuck, (int) step->intent.shard);
			continue;
		}
		kluster_store_forget_intent(step->intent.id);
		work.steps = list_delete_nth_cell(work.steps, i);
	}
	return stuck == NIL;
}

void
kluster_work_undo_cancelled(void)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;

	if (work.steps == NIL)
		return;
	PG_TRY();
	{
		kluster_free_for_undo(work.steps);
		if (!take_back_steps(true))
			kluster_set_incomplete(true);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(caller);
		kluster_dismiss_error(held);
		kluster_set_incomplete(true);
	}
	PG_END_TRY();
}

List *
kluster_work_steps(void)
{
	return work.steps;
}

static void
attempt_intent(void *argument)
{
	KlusterStep *step = argument;

	(void) kluster_right_keep(list_length(work.steps));
	step->intent.id = kluster_store_intent(&step->intent);
	if (step->intent.id != 0)
		return;
	/* The next session takes the lock again. */
	kluster_drop(kluster_metadata_connection());
	fail_without_right();
}

static void
remember_step(const KlusterWork *done)
{
	MemoryContext caller = MemoryContextSwitchTo(work.context);
	KlusterStep *step = kluster_make_step(done, work.token);

	kluster_insist(attempt_intent, step);
	work.steps = lappend(work.steps, step);
	MemoryContextSwitchTo(caller);
}

void
kluster_work_do(const KlusterWork *todo)
{
	kluster_work_begin();
	refuse_blocked(todo->shard);
	if (todo->undo != NULL || todo->put_off != NULL || todo->at_commit != NULL)
		remember_step(todo);
	kluster_fault("ddl_intent");
	if (todo->sql != NULL)
		kluster_run_script(todo->shard, todo->sql, 0);
	kluster_fault("ddl_shard");
}

bool
kluster_work_cannot_go_back(void)
{
	ListCell *cell;

	foreach(cell, work.steps)
	{
		KlusterStep *step = lfirst(cell);
		ListCell *question;

		if (!step->cancelled)
			foreach(question, kluster_step_questions(work.steps, step))
				if (kluster_has_row(kluster_connection(step->intent.shard, KLUSTER_READ), lfirst(question)))
					return true;
	}
	return false;
}

const char *
kluster_work_standing_mark(uint32 shard, const char *database, const char *table)
{
	return kluster_steps_mark(work.steps, shard, database, table);
}

bool
kluster_work_drops(uint32 shard, const char *database, const char *table)
{
	return kluster_steps_drop(work.steps, shard, database, table);
}

void
kluster_work_set_aside(uint32 shard, const char *database, const char *table)
{
	char *aside = psprintf("kluster_dropped_" UINT64_FORMAT "_%d", work.token, ++work.marks);
	char *mark = kluster_work_mark();
	char *from = kluster_table_text(database, table);
	char *to = kluster_table_text(database, aside);
	KlusterWork rename = {.shard = shard,
						  .sql = psprintf("ALTER TABLE %s COMMENT '%s', RENAME TO %s", from, mark, to),
						  .undo = psprintf("ALTER TABLE %s COMMENT '%s', RENAME TO %s", to,
										   kluster_work_standing_mark(shard, database, table), from),
						  .database = database,
						  .table = aside,
						  .former_database = database,
						  .former_table = table,
						  .mark = mark};

	kluster_work_do(&rename);
}

void
kluster_work_log(const KlusterLogEntry *entry)
{
	MemoryContext caller;
	Entry *copy;

	kluster_work_begin();
	caller = MemoryContextSwitchTo(work.context);
	copy = palloc(sizeof(Entry));
	copy->entry.object_name = kept(entry->object_name);
	copy->entry.schema = kept(entry->schema);
	copy->entry.object_type = kept(entry->object_type);
	copy->entry.operation = kept(entry->operation);
	copy->entry.source = kept(entry->source);
	copy->entry.settings = kept(entry->settings);
	copy->entry.shard = entry->shard;
	copy->entry.user = kept(GetUserNameFromId(GetSessionUserId(), false));
	copy->entry.role = kept(GetUserNameFromId(GetUserId(), false));
	copy->entry.search_path = kept(GetConfigOption("search_path", false, false));
	copy->owner = GetCurrentSubTransactionId();
	work.entries = lappend(work.entries, copy);
	MemoryContextSwitchTo(caller);
}

void
kluster_work_restart(Oid sequence, KlusterPositionText position)
{
	MemoryContext caller;
	Restart *restart;

	kluster_work_begin();
	caller = MemoryContextSwitchTo(work.context);
	restart = palloc(sizeof(Restart));
	restart->sequence = sequence;
	restart->position = position;
	restart->owner = GetCurrentSubTransactionId();
	work.restarts = lappend(work.restarts, restart);
	MemoryContextSwitchTo(caller);
}

bool
kluster_work_restarts(Oid sequence)
{
	ListCell *cell;

	foreach(cell, work.restarts)
		if (((Restart *) lfirst(cell))->sequence == sequence)
			return true;
	return false;
}

/* Statements for the metadata server with the positions of restarted sequences. */
static List *
positions_of_restarts(void)
{
	List *statements = NIL;
	ListCell *cell;

	foreach(cell, work.restarts)
	{
		const Restart *restart = lfirst(cell);
		char *statement = restart->position(restart->sequence);

		if (statement != NULL)
			statements = lappend(statements, statement);
	}
	return statements;
}

/* Statements for the metadata server that update deferred work with the current names of the tables. */
static List *
renamed_put_off(void)
{
	MemoryContext caller = MemoryContextSwitchTo(work.context);
	List *statements = NIL;
	ListCell *cell;

	foreach(cell, work.steps)
	{
		KlusterStep *step = lfirst(cell);
		char *text = kluster_step_put_off(work.steps, step);

		if (text == NULL || (step->intent.at_commit != NULL && strcmp(text, step->intent.at_commit) == 0))
			continue;
		step->intent.at_commit = text;
		statements = lappend(statements, kluster_store_put_off_text(step->intent.id, text));
	}
	MemoryContextSwitchTo(caller);
	return statements;
}

static void
attempt_append(void *argument)
{
	const Appending *append = argument;

	work.open = false;
	if (kluster_right_keep(list_length(work.steps)))
		return;
	work.appended =
		kluster_store_append(work.token, number_before_work(), append->entries, append->statements);
	work.open = work.appended != 0;
	if (work.open)
		return;
	if (kluster_right_is_lost())
		fail_without_right();
	ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("the DDL was not executed: another session may have run DDL meanwhile"),
					errdetail("An older compute node has joined the cluster."), errhint("Try again.")));
}

/* Stored, because it may have to be sent again. */
static void
gather_append(void)
{
	MemoryContext caller = MemoryContextSwitchTo(work.context);
	ListCell *cell;

	work.append.entries = NIL;
	foreach(cell, work.entries)
		work.append.entries = lappend(work.append.entries, &((Entry *) lfirst(cell))->entry);
	work.append.statements = list_concat(positions_of_restarts(), renamed_put_off());
	MemoryContextSwitchTo(caller);
}

/* Appends the definitions to the log, in a MySQL transaction that stays open. */
static void
append_to_log(void)
{
	/* Only an entry commits the steps. TRUNCATE has none, and neither have rows whose DDL was rolled back. */
	static const KlusterLogEntry only_rows = {.object_name = "",
											  .schema = "",
											  .object_type = "others",
											  .operation = "others",
											  .source = "-- Only rows have changed."};

	/* After a commit, nobody would undo the steps that a rollback to a savepoint has left. */
	kluster_require_complete();
	if (work.entries == NIL && work.steps != NIL)
		kluster_work_log(&only_rows);
	if (work.entries == NIL)
		return;
	gather_append();
	kluster_lock_applying();
	kluster_fault("ddl_before_log");
	kluster_insist(attempt_append, &work.append);
	kluster_store_applied(work.appended);
}

static bool
commit_log(TimestampTz until)
{
	/* A new session does not contain the uncommitted entries. */
	if (kluster_right_is_lost() || !kluster_try_execute(kluster_metadata_connection(), "COMMIT", until))
		return false;
	work.open = false;
	kluster_fault("ddl_after_log");
	return true;
}

static void
attempt_commit(void *argument)
{
	if (commit_log(0))
		return;
	kluster_drop(kluster_metadata_connection());
	/* The entries may be in the log already, if only the answer was lost. */
	attempt_append(argument);
	if (!work.open)
		return;
	kluster_store_applied(work.appended);
	if (!commit_log(0))
		fail_without_right();
}

static void
commit_alone(void)
{
	kluster_insist(attempt_commit, &work.append);
	work.open = false;
}

const KlusterLogTransaction *
kluster_work_append(void)
{
	static const KlusterLogTransaction transaction = {commit_log, commit_alone};

	if (work.locked)
		append_to_log();
	return work.open ? &transaction : NULL;
}

void
kluster_work_refuse_prepare(void)
{
	if (work.locked)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot PREPARE a transaction that has executed DDL")));
}

/* Executes deferred work. The next lock holder repeats what has failed. */
static void
finish_steps(void)
{
	ListCell *cell;

	foreach(cell, work.steps)
	{
		KlusterStep *step = lfirst(cell);

		if (step->intent.at_commit != NULL && kluster_finish(&step->intent))
			kluster_store_forget_intent(step->intent.id);
	}
}

/* Waits for the other compute nodes, so that e.g. an INSERT on another compute node finds the new table. */
static void
await_others(uint64 id)
{
	TimestampTz until = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), kluster_ddl_follow_timeout);
	char *behind;

	while ((behind = kluster_store_behind(id)) != NULL)
	{
		if (QueryCancelPending || ProcDiePending || GetCurrentTimestamp() >= until)
		{
			ereport(WARNING,
					(errmsg("the DDL is committed, but some compute nodes have not applied it yet: %s",
							behind)));
			return;
		}
		(void) WaitLatch(MyLatch, WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, 10, PG_WAIT_EXTENSION);
	}
}

static void
forget_work(void)
{
	MemoryContext context = work.context;

	memset(&work, 0, sizeof(work));
	work.context = context;
	if (context != NULL)
		MemoryContextReset(context);
}

/* Called after the end of the transaction, so it must not raise errors. */
static void
end_work(bool committed)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;
	volatile uint64 appended = work.appended;

	PG_TRY();
	{
		if (!committed)
			kluster_execute(kluster_metadata_connection(), "ROLLBACK", NULL);
		/* The answer to COMMIT may have been lost, so the log is checked. */
		if (!committed && appended != 0 && !kluster_store_has(work.token))
			appended = 0;
		kluster_fault("ddl_before_finish");
		if (appended != 0)
			finish_steps();
		else
			(void) take_back_steps(false);
		if (committed && appended != 0)
			kluster_ddl_note_applied(appended);
		kluster_right_give_back();
		kluster_ddl_wake_launcher();
		if (committed && appended != 0)
			await_others(appended);
	}
	PG_CATCH();
	{
		ErrorData *error;

		MemoryContextSwitchTo(caller);
		error = CopyErrorData();
		kluster_dismiss_error(held);
		ereport(WARNING, (errmsg("the rest of this DDL on the shards is done with the next DDL statement: %s",
								 error->message)));
		kluster_right_give_back();
	}
	PG_END_TRY();
	forget_work();
}

void
kluster_work_end(bool committed)
{
	if (work.locked)
		end_work(committed);
}

void
kluster_work_end_subtransaction(SubTransactionId mine, SubTransactionId parent, bool committed)
{
	ListCell *cell;
	bool abort = !committed;

	if (!work.locked)
		return;
	kluster_end_steps_level(work.steps, GetCurrentTransactionNestLevel(), committed);
	foreach(cell, work.entries)
	{
		Entry *entry = lfirst(cell);

		if (entry->owner != mine)
			continue;
		if (abort)
			work.entries = foreach_delete_current(work.entries, cell);
		else
			entry->owner = parent;
	}
	foreach(cell, work.restarts)
	{
		Restart *restart = lfirst(cell);

		if (restart->owner != mine)
			continue;
		if (abort)
			work.restarts = foreach_delete_current(work.restarts, cell);
		else
			restart->owner = parent;
	}
}
