/*
 * ddl_work.c: the schema changes of one transaction: steps on the shards, entries of the log, and their
 * completion at the end of the transaction (see ddl_work.h).
 */
#include "postgres.h"

#include "access/xact.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "base/assertion.h"
#include "base/caught.h"
#include "base/ddl_settings.h"
#include "base/fault.h"
#include "base/quote.h"
#include "base/wakeup.h"
#include "base/worker.h"
#include "cluster/locks/table_locks.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_leftover.h"
#include "definitions/log/ddl_right.h"
#include "definitions/log/ddl_savepoint.h"
#include "definitions/log/ddl_shared.h"
#include "definitions/log/ddl_step.h"
#include "definitions/log/ddl_store.h"
#include "definitions/log/ddl_turn.h"
#include "definitions/log/ddl_undo.h"
#include "definitions/log/ddl_work.h"
#include "remote/connection.h"
#include "remote/connections/wire.h"
#include "remote/statements/branch.h"
#include "remote/statements/contention.h"
#include "remote/statements/metadata.h"
#include "remote/statements/script.h"
#include "remote/transactions/commit_log.h"
#include "remote/transactions/two_phase.h"
#include "table/shape_text.h"
#include "topology/closure.h"
#include "topology/topology.h"

/* An entry for the log. */
typedef struct Entry
{
	KlusterLogEntry entry;
	SubTransactionId owner;
	SubTransactionId settler; /* has called kluster_work_settle_names(); invalid: none */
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
	uint64 token;
	bool begun;	 /* it has the locks that all DDL needs */
	bool locked; /* it has the definitions lock */
	bool has_user_locks;
	bool is_exclusive; /* ... until its end, as earlier versions expect */
	int marks;
	List *steps;		/* of KlusterStep */
	List *entries;		/* of Entry */
	List *restarts;		/* of Restart */
	List *blocked;		/* shards with intents that could not be ended */
	Appending append;	/* data for the log, set before the commit */
	uint64 appended;	/* id of the last entry sent to the log; 0: not yet */
	bool open;			/* ... and not committed yet */
	bool needs_applier; /* an entry names its database */
	bool is_committed;
	bool is_clean; /* at its end: the shards have the definitions of this node */
} work;

static uint64
number_before_work(void)
{
	return kluster_ddl_progress().applied;
}

/* Pending work there could affect the results of further statements. */
static void
refuse_blocked(uint32 shard)
{
	if (list_member_oid(work.blocked, shard))
		ereport(
			ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errmsg("shard %u accepts no DDL: an earlier, interrupted statement could not be completed there",
					shard),
			 errhint("The warning before this error has the cause. Remove it, and try again.")));
}

/* This compute node may have missed the topology. The manager closes a cluster while it has the definitions lock. */
static void
refuse_if_recorded_as_closed(void)
{
	char **closure = kluster_store_closure();

	if (closure != NULL)
		ereport(ERROR, (errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
						errmsg("cannot execute DDL: %s", closure[0]), errhint("%s", closure[1])));
}

static void
take_right(void)
{
	/* An earlier attempt may have failed after this, if the transaction has continued from a savepoint. */
	if (!work.locked)
		kluster_right_take();
	work.locked = true;
	kluster_store_lock_older();
	refuse_if_recorded_as_closed();
}

static void
give_right_back(void)
{
	if (work.locked || work.has_user_locks)
		kluster_right_give_back();
	work.locked = work.has_user_locks = false;
}

/* Passes the definitions lock, with which a job keeps new DDL out. */
static void
enter(void)
{
	List *blocked;
	MemoryContext caller;

	take_right();
	blocked = kluster_end_left_behind();
	caller = MemoryContextSwitchTo(work.context);
	work.blocked = list_copy(blocked);
	MemoryContextSwitchTo(caller);
	work.is_exclusive = !kluster_is_locker() || kluster_store_has_earlier_nodes();
	if (work.is_exclusive)
		kluster_right_begin(work.token, kluster_catch_up());
	else
		give_right_back();
	work.begun = true;
}

void
kluster_work_begin_with(KlusterLock *scope)
{
	kluster_require_open("DDL");
	if (work.context == NULL)
		work.context = AllocSetContextCreate(TopMemoryContext, "kluster definitions", ALLOCSET_SMALL_SIZES);
	work.token = kluster_begin_defining();
	(void) kluster_take_locks(kluster_scope_locks(scope), false);
	if (!work.begun)
		enter();
}

void
kluster_work_takes_user_locks(void)
{
	work.has_user_locks = true;
	kluster_keep_metadata_session(true);
}

void
kluster_work_begin(void)
{
	bool is_first = !work.begun;

	kluster_work_begin_with(NULL);
	if (is_first)
		(void) kluster_catch_up();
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
	List *undone = NIL;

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
		undone = lappend(undone, &step->intent);
		work.steps = list_delete_nth_cell(work.steps, i);
	}
	/* The shards come first, because they do not need the metadata server. */
	work.is_clean = work.steps == NIL;
	kluster_store_forget_intents(undone);
	return stuck == NIL;
}

void
kluster_work_undo_cancelled(void)
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = CurrentMemoryContext;
	ListCell *cell;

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
	/* The shard still has such a change, so nobody else may use its table. */
	foreach(cell, work.steps)
		if (((KlusterStep *) lfirst(cell))->cancelled)
			kluster_pin_locks();
}

List *
kluster_work_steps(void)
{
	return work.steps;
}

static void
attempt_intents(void *intents)
{

	if (work.is_exclusive)
		(void) kluster_right_keep(list_length(work.steps));
	if (kluster_store_new_intents(intents, work.is_exclusive))
		return;
	if (!work.is_exclusive)
		kluster_fail_abandoned();
	/* The next session takes the lock again. */
	kluster_drop(kluster_metadata_connection());
	kluster_fail_without_right();
}

static void
remember_steps(const List *works)
{
	MemoryContext caller = MemoryContextSwitchTo(work.context);
	List *steps = NIL;
	List *intents = NIL;
	const ListCell *cell;

	foreach(cell, works)
	{
		const KlusterWork *todo = lfirst(cell);

		if (todo->undo == NULL && todo->put_off == NULL && todo->at_commit == NULL)
			continue;
		steps = lappend(steps, kluster_make_step(todo, work.token));
		intents = lappend(intents, &((KlusterStep *) llast(steps))->intent);
	}
	MemoryContextSwitchTo(caller);
	if (intents != NIL)
		kluster_insist(attempt_intents, intents);
	MemoryContextSwitchTo(work.context);
	work.steps = list_concat(work.steps, steps);
	MemoryContextSwitchTo(caller);
}

static void
admit(const List *works)
{
	List *shards = NIL;
	const ListCell *cell;

	kluster_work_begin();
	foreach(cell, works)
	{
		const KlusterWork *todo = lfirst(cell);

		refuse_blocked(todo->shard);
		/* For a new table, its creation has asked. */
		if (todo->sql != NULL && !work.is_exclusive &&
			(todo->former_table != NULL || todo->creation != KLUSTER_CREATES_NOTHING ||
			 !kluster_work_has_created(todo->shard, todo->database, todo->table)))
			shards = list_append_unique_oid(shards, todo->shard);
	}
	kluster_spread_locks();
	foreach(cell, shards)
		kluster_require_nothing_left(lfirst_oid(cell));
}

static void
run_works(const List *works, const KlusterWork *volatile *running)
{
	List *scripts = NIL;
	const ListCell *cell;
	const ListCell *todo;

	foreach(todo, works)
	{
		const KlusterWork *own = lfirst(todo);
		KlusterScript *script = palloc(sizeof(KlusterScript));

		*script = (KlusterScript){own->shard, own->sql,
								  own->sql == NULL ? KLUSTER_SCRIPT_DONE : KLUSTER_SCRIPT_NEW};
		scripts = lappend(scripts, script);
	}
	for (bool goes_on = true; goes_on;)
	{
		goes_on = false;
		if (list_length(works) > 1)
			kluster_try_scripts(scripts, 0);
		forboth(cell, scripts, todo, works)
		{
			KlusterScript *script = lfirst(cell);

			if (script->state == KLUSTER_SCRIPT_NEW && list_length(works) > 1)
				goes_on = true;
			else if (script->state != KLUSTER_SCRIPT_DONE)
			{
				*running = lfirst(todo);
				kluster_run_script(script->shard, script->text,
								   script->state == KLUSTER_SCRIPT_NEW ? (*running)->options : 0);
				*running = NULL;
				script->state = KLUSTER_SCRIPT_DONE;
			}
		}
	}
}

void
kluster_work_do_all(const List *works, const KlusterWork *volatile *running)
{
	const KlusterWork *unused;

	if (works == NIL)
		return;
	admit(works);
	remember_steps(works);
	kluster_fault("ddl_intent");
	run_works(works, running != NULL ? running : &unused);
	kluster_fault("ddl_shard");
}

void
kluster_work_do(const KlusterWork *todo)
{
	kluster_work_do_all(list_make1(unconstify(KlusterWork *, todo)), NULL);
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
kluster_work_has_created(uint32 shard, const char *database, const char *table)
{
	return kluster_steps_bare_creation(work.steps, shard, database, table, NIL) != NULL;
}

const char *
kluster_work_extend_creation(uint32 shard, const char *database, const char *table, List *referenced)
{
	KlusterStep *step = kluster_steps_bare_creation(work.steps, shard, database, table,
													lappend(referenced, kluster_table_text(database, table)));

	/* Beside earlier versions, only the write of an intent shows that nobody has undone the creation. */
	if (step == NULL || step->level != GetCurrentTransactionNestLevel() || work.is_exclusive)
		return NULL;
	/* It may get foreign keys. */
	step->creation = KLUSTER_CREATES_TABLE;
	return step->intent.mark;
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

	KLUSTER_ASSERT(!kluster_replaying() && entry->source != NULL);
	kluster_work_begin();
	caller = MemoryContextSwitchTo(work.context);
	copy = palloc0(sizeof(Entry));
	copy->entry.object_name = kept(entry->object_name);
	copy->entry.schema = kept(entry->schema);
	copy->entry.object_type = kept(entry->object_type);
	copy->entry.operation = kept(entry->operation);
	copy->entry.source = kept(entry->source);
	copy->entry.settings = kept(entry->settings);
	copy->entry.shard = entry->shard;
	copy->entry.database = kept(entry->database);
	work.needs_applier |= entry->database != NULL;
	copy->entry.user = kept(GetUserNameFromId(GetSessionUserId(), false));
	copy->entry.role = kept(GetUserNameFromId(GetUserId(), false));
	copy->entry.search_path =
		kept(entry->search_path != NULL ? entry->search_path : GetConfigOption("search_path", false, false));
	copy->entry.names = (KlusterNames){copyObject(entry->names.words), list_copy(entry->names.schemas),
									   list_copy(entry->names.known)};
	copy->entry.seen = entry->seen;
	copy->entry.unseen = NULL;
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
		kluster_fail_without_right();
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

/*
 * The log has the order of the commits. So this node first applies what others have committed meanwhile, which fails if that
 * conflicts with this transaction.
 */
static void
take_turn(void)
{
	/* Also before the lock, which all others would wait for. */
	(void) kluster_catch_up();
	take_right();
	kluster_right_begin(work.token, kluster_catch_up());
	/* A compute node of an earlier version takes them for those of a dead transaction. */
	if (work.steps != NIL && kluster_store_count_intents(work.token) < list_length(work.steps))
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("the DDL was not executed: another session has undone it meanwhile"),
						errhint("Try again.")));
}

void
kluster_work_find_unseen(int entries)
{
	uint64 applied = kluster_ddl_progress().applied;
	ListCell *cell;

	for_each_from(cell, work.entries, Max(list_length(work.entries) - entries, 0))
	{
		KlusterLogEntry *entry = &((Entry *) lfirst(cell))->entry;
		bool is_settled = ((Entry *) lfirst(cell))->settler != InvalidSubTransactionId;
		char *unseen = !is_settled && entry->names.words != NIL && entry->seen != applied
						   ? kluster_unseen_objects(&entry->names, entry->unseen)
						   : entry->unseen;

		if (unseen != entry->unseen)
			entry->unseen = MemoryContextStrdup(work.context, unseen);
		entry->seen = applied;
	}
}

void
kluster_work_settle_names(void)
{
	ListCell *cell;

	kluster_work_find_unseen(list_length(work.entries));
	foreach(cell, work.entries)
		if (((Entry *) lfirst(cell))->settler == InvalidSubTransactionId)
			((Entry *) lfirst(cell))->settler = GetCurrentSubTransactionId();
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
	kluster_fault("ddl_before_log");
	if (!work.is_exclusive)
		take_turn();
	kluster_lock_applying(MyDatabaseId);
	/* Its first entry is for this database, and must wait for the commit here. */
	if (work.needs_applier)
		kluster_lock_applying(get_database_oid(KLUSTER_HOME_DATABASE, false));
	kluster_work_find_unseen(list_length(work.entries));
	kluster_insist(attempt_append, &work.append);
	kluster_store_applied(work.appended);
}

static bool
commit_log(TimestampTz until)
{
	KlusterConnection *connection = kluster_metadata_connection();

	/* A new session does not contain the uncommitted entries. */
	if (kluster_right_is_lost() || !kluster_try_commit(connection, "COMMIT", until))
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
		kluster_fail_without_right();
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

	if (work.begun)
		append_to_log();
	return work.open ? &transaction : NULL;
}

void
kluster_work_refuse_prepare(void)
{
	if (work.token != 0)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot PREPARE a transaction that has executed DDL")));
}

/* Dropping a large table takes long. Nobody waits for that if the table has a name that only this transaction knows. */
static bool
can_wait(const KlusterStep *step)
{
	return !step->cancelled && step->put_off != NULL && strcmp(step->put_off, KLUSTER_DROP_TABLE) == 0 &&
		   strstr(step->intent.at_commit, psprintf(UINT64_FORMAT, work.token)) != NULL;
}

/* Executes deferred work. The next DDL repeats what has failed. */
static void
finish_steps(bool late)
{
	List *due = NIL;
	List *finished;
	ListCell *cell;

	foreach(cell, work.steps)
	{
		KlusterStep *step = lfirst(cell);

		if (step->intent.at_commit != NULL && can_wait(step) == late)
			due = lappend(due, &step->intent);
	}
	finished = kluster_finish_together(due);
	kluster_store_forget_intents(finished);
	foreach(cell, list_difference_ptr(due, finished))
		if (kluster_finish(lfirst(cell)))
			kluster_store_forget_intents(list_make1(lfirst(cell)));
}

static void
end_rolled_back(void)
{
	if (work.locked)
		kluster_execute(kluster_metadata_connection(), "ROLLBACK", NULL);
	/* The answer to COMMIT may have been lost, and a lost session may still commit. A holder waits for it, and keeps the locks. */
	if (work.appended != 0 && (kluster_right_is_lost() || kluster_store_has(work.token)))
		return;
	kluster_fault("ddl_before_finish");
	(void) take_back_steps(false);
}

static void
end_committed(void)
{
	work.is_clean = true;
	kluster_fault("ddl_before_finish");
	if (work.appended == 0)
	{
		end_rolled_back();
		return;
	}
	work.is_committed = true;
	if (!work.needs_applier)
		kluster_ddl_note_applied(work.appended);
	kluster_wake_peers();
	if (!work.is_exclusive)
		give_right_back();
	finish_steps(false);
}

static void
end_late(void)
{
	finish_steps(true);
	if (work.needs_applier && !kluster_ddl_await(work.appended, kluster_ddl_lock_timeout * 1000))
		ereport(WARNING, (errmsg("the DDL is committed, but this compute node has not completed it yet")));
	kluster_await_others(work.appended);
}

/* Called after the end of the transaction, so it must not raise errors. */
static void
end_safely(void (*end)(void))
{
	uint32 held = InterruptHoldoffCount;
	MemoryContext caller = MemoryContextSwitchTo(work.context);

	PG_TRY();
	{
		end();
	}
	PG_CATCH();
	{
		ErrorData *error;

		MemoryContextSwitchTo(work.context);
		error = CopyErrorData();
		kluster_dismiss_error(held);
		ereport(WARNING, (errmsg("the rest of this DDL on the shards is done later: %s", error->message)));
	}
	PG_END_TRY();
	MemoryContextSwitchTo(caller);
}

bool
kluster_work_end(bool committed)
{
	if (work.token == 0)
		return true;
	work.is_clean = work.steps == NIL && work.appended == 0;
	end_safely(committed ? end_committed : end_rolled_back);
	give_right_back();
	kluster_wake(KLUSTER_ON_LOG);
	return work.is_clean;
}

void
kluster_work_after_locks(void)
{
	MemoryContext context = work.context;

	if (work.token == 0)
		return;
	if (work.is_committed)
		end_safely(end_late);
	memset(&work, 0, sizeof(work));
	work.context = context;
	MemoryContextReset(context);
}

void
kluster_work_end_subtransaction(SubTransactionId mine, SubTransactionId parent, bool committed)
{
	ListCell *cell;
	bool abort = !committed;

	if (work.token == 0)
		return;
	kluster_end_steps_level(work.steps, GetCurrentTransactionNestLevel(), committed);
	foreach(cell, work.entries)
	{
		Entry *entry = lfirst(cell);

		if (entry->settler == mine)
			entry->settler = abort ? InvalidSubTransactionId : parent;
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
