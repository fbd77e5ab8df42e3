/*
 * rewrite_online.c: rewrites a large table while others write to it.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_inherits.h"
#include "commands/defrem.h"
#include "commands/event_trigger.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "storage/proc.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "base/compat.h"
#include "base/ddl_settings.h"
#include "cluster/locks/table_locks.h"
#include "constraints/violation.h"
#include "definitions/distribution/new_types.h"
#include "definitions/distribution/request.h"
#include "definitions/distribution/stored_key.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_turn.h"
#include "definitions/rewrite/rewrite_attempt.h"
#include "definitions/rewrite/rewrite_copy.h"
#include "definitions/rewrite/rewrite_mailbox.h"
#include "definitions/rewrite/rewrite_online.h"
#include "definitions/rewrite/rewrite_orders.h"
#include "definitions/tables/long_build.h"
#include "definitions/tables/table_size.h"
#include "definitions/tables/ddl_moving.h"
#include "definitions/tables/ddl_swap.h"
#include "definitions/tables/ddl_track.h"
#include "remote/statements/progress.h"
#include "table/dump.h"
#include "table/part.h"

/* Time without any order; as long as the job waits for a server. */
#define SILENT_MILLISECONDS 900000

/* The same while the tables are aside; enough for a restart of the agent. */
#define CLOSED_MILLISECONDS 30000

/* Others wait behind a request for the lock. It waits longer after several attempts, as transactions may be longer. */
#define LOCK_MILLISECONDS 50
#define LONG_LOCK_MILLISECONDS 100
#define SHORT_ATTEMPTS 10
#define AGAIN_MILLISECONDS 200

/* With the lock, the job may take this long and find this many changed rows. Each time that is too little, both grow. */
#define ROUND_MILLISECONDS 100
#define ROUND_ROWS 500

#define WAIT_MILLISECONDS 100

typedef struct Online
{
	Oid relid;
	Node *statement;
	KlusterAlter alter;
	LOCKMODE mode; /* of the lock for its last step */
	bool is_rehearsal;
	bool is_rehearsed;
	List *rewrites;
	List *texts;  /* kluster_plan_text() of each */
	List *locked; /* the KlusterHeld of the rehearsal */
	KlusterMailbox *mailbox;
	KlusterOrders *orders;
	int attempts;
	TimestampTz first_attempt;
	int slow_rounds;
	bool explains; /* the rehearsal only raises PostgreSQL's error for refused rows */
} Online;

/* Set during steps 1 and 4. */
static Online *current = NULL;

bool
kluster_is_online(void)
{
	return current != NULL;
}

bool
kluster_is_rehearsal(void)
{
	return current != NULL && current->is_rehearsal;
}

bool
kluster_is_copied_online(Oid relid)
{
	ListCell *cell;

	foreach(cell, current->rewrites)
		if (((const KlusterRewrite *) lfirst(cell))->before->relid == relid)
			return true;
	return false;
}

bool
kluster_reindexes_concurrently(const Node *statement)
{
	bool is_concurrent = false;
	const ListCell *cell;

	foreach(cell, IsA(statement, ReindexStmt) ? ((const ReindexStmt *) statement)->params : NIL)
		if (strcmp(lfirst_node(DefElem, cell)->defname, "concurrently") == 0)
			is_concurrent = defGetBoolean(lfirst(cell));
	return is_concurrent;
}

/* Only these can change all rows, or make MySQL copy them. */
static bool
may_rewrite(const Node *statement)
{
	ListCell *cell;

	if (IsA(statement, IndexStmt))
		return ((const IndexStmt *) statement)->concurrent;
	if (IsA(statement, ReindexStmt))
		return kluster_reindexes_concurrently(statement);
	if (IsA(statement, DropStmt) || kluster_asks_for_distribution((const AlterTableStmt *) statement))
		return true;
	foreach(cell, ((const AlterTableStmt *) statement)->cmds)
	{
		AlterTableCmd *command = lfirst_node(AlterTableCmd, cell);

		if (command->subtype == AT_AlterColumnType || command->subtype == AT_AddColumn ||
			command->subtype == AT_DropColumn || command->subtype == AT_DropConstraint ||
			command->subtype == AT_SetNotNull || command->subtype == AT_DropNotNull ||
			(command->subtype == AT_AddConstraint &&
			 (castNode(Constraint, command->def)->contype == CONSTR_PRIMARY ||
			  castNode(Constraint, command->def)->contype == CONSTR_UNIQUE)))
			return true;
	}
	return false;
}

/* Keeps no lock, because the statement would risk a deadlock when it takes a stronger one. */
static bool
is_large(Oid relid, const Node *statement)
{
	const RangeVar *name =
		IsA(statement, AlterTableStmt) ? ((const AlterTableStmt *) statement)->relation : NULL;
	bool is_only = name != NULL && !name->inh && get_rel_relkind(relid) != RELKIND_PARTITIONED_TABLE;
	List *tables;
	List *places = NIL;
	ListCell *cell;
	bool large;

	LockRelationOid(relid, AccessShareLock);
	tables = is_only ? list_make1_oid(relid) : find_all_inheritors(relid, AccessShareLock, NULL);
	foreach(cell, tables)
		if (kluster_is_managed(lfirst_oid(cell)))
			places = lappend(places, kluster_read_place(lfirst_oid(cell)));
	large = kluster_are_large(places);
	foreach(cell, tables)
		UnlockRelationOid(lfirst_oid(cell), AccessShareLock);
	return large;
}

/* Until the end of the subtransaction, or AtEOXact_GUC(). */
static void
set_for_now(const char *name, const char *value)
{
	(void) set_config_option(name, value, PGC_SUSET, PGC_S_SESSION, GUC_ACTION_SAVE, true, 0, false);
}

/* Limits the wait for locks. */
static void
begin_attempt(Online *online)
{
	if (online->attempts++ == 0)
		online->first_attempt = GetCurrentTimestamp();
	set_for_now("lock_timeout", psprintf("%d", online->attempts > SHORT_ATTEMPTS ? LONG_LOCK_MILLISECONDS
																				 : LOCK_MILLISECONDS));
}

/* Raises the error, unless the attempt has only been too early. The lock_timeout of the session counts for all attempts together. */
static void
accept_delay(const Online *online, ErrorData *error)
{
	if (error->sqlerrcode != ERRCODE_LOCK_NOT_AVAILABLE ||
		(LockTimeout > 0 &&
		 TimestampDifferenceExceeds(online->first_attempt, GetCurrentTimestamp(), LockTimeout)))
		ReThrowError(error);
	FreeErrorData(error);
	if (online->mailbox != NULL)
		kluster_progress_begin(online->relid, "waiting for transactions");
	kluster_progress_beat();
}

/* The real execution sends the notices, and tells event triggers what it drops. */
static void
attempt_rehearsal(void *argument)
{
	Online *online = argument;
	bool collects = EventTriggerBeginCompleteQuery();

	(void) NewGUCNestLevel();
	set_for_now("client_min_messages", "error");
	begin_attempt(online);
	current = online;
	PG_TRY();
	{
		online->alter(online->relid, copyObject(online->statement));
		elog(ERROR, "the rehearsal of ALTER TABLE has not ended before the shards were changed");
	}
	PG_FINALLY();
	{
		current = NULL;
		if (collects)
			EventTriggerEndCompleteQuery();
	}
	PG_END_TRY();
}

static void
rehearse(Online *online)
{
	online->is_rehearsal = true;
	online->is_rehearsed = false;
	online->attempts = 0;
	for (;;)
	{
		ErrorData *error = kluster_try(attempt_rehearsal, online);

		kluster_track_forget();
		if (online->is_rehearsed)
			break;
		accept_delay(online, error);
		kluster_pause(AGAIN_MILLISECONDS);
	}
	online->is_rehearsal = false;
	online->attempts = 0;
}

static void
end_rehearsal(Online *online, List *rewrites)
{
	Oid relid;
	ListCell *cell;

	if (online->explains)
	{
		const ErrorData *error = kluster_refused_rows(online->orders, &relid);

		kluster_raise_unfit_rows(relid, error->sqlerrcode, error->message);
		ereport(ERROR, (errcode(error->sqlerrcode), errmsg_internal("%s", error->message)));
	}
	online->rewrites = rewrites;
	online->texts = NIL;
	online->locked = kluster_strong_locks();
	foreach(cell, rewrites)
		online->texts = lappend(online->texts, kluster_plan_text(lfirst(cell)));
	online->is_rehearsed = true;
	elog(ERROR, "end of the rehearsal");
}

List *
kluster_match_online(List *rewrites)
{
	bool is_same = list_length(rewrites) == list_length(current->rewrites);
	ListCell *cell;
	ListCell *text;
	ListCell *planned;

	if (current->is_rehearsal)
		end_rehearsal(current, rewrites);
	forboth(cell, rewrites, text, current->texts)
		is_same = is_same && strcmp(kluster_plan_text(lfirst(cell)), lfirst(text)) == 0;
	if (!is_same)
		ereport(
			ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errmsg(
				 "cannot change table \"%s\": a type, a function or the shards have changed while its rows were copied",
				 get_rel_name(current->relid)),
			 errhint("Repeat the statement.")));
	/* Indexes and constraints have other OIDs than in the rehearsal. */
	forboth(cell, rewrites, planned, current->rewrites)
	{
		const KlusterRewrite *fresh = lfirst(cell);
		KlusterRewrite *rewrite = lfirst(planned);

		for (int i = 0; i < fresh->after->foreign_key_count; i++)
			fresh->after->foreign_keys[i].name = rewrite->after->foreign_keys[i].name;
		rewrite->after = fresh->after;
		rewrite->checks = fresh->checks;
	}
	return current->rewrites;
}

/* The message names a key and its values as the new definition has them, so it needs another rehearsal. */
static void
raise_refusal(Online *online)
{
	online->explains = true;
	if (current != NULL)
		end_rehearsal(online, NIL);
	rehearse(online);
}

static void
answer(const Online *online, const char *word)
{
	kluster_answer(online->mailbox, list_make1(unconstify(char *, word)));
}

static bool
is_order(const List *order, const char *name)
{
	return order != NIL && strcmp(linitial(order), name) == 0;
}

/* How long the job is served. */
typedef struct Stage
{
	const char *end; /* the order that ends it, and is left without an answer */
	int milliseconds;
	bool is_silence;  /* the time counts from the last order */
	int most_changed; /* 0: any number */
} Stage;

static void
obey(Online *online, const List *order)
{
	Oid relid;

	if (is_order(order, "give up") && kluster_refused_rows(online->orders, &relid) != NULL)
		raise_refusal(online);
	/* These come again from an agent that was restarted. */
	if (is_order(order, "begin"))
		answer(online, "ok");
	else if (is_order(order, "ready"))
		answer(online, "closed");
	else
		kluster_answer(online->mailbox, kluster_obey(online->orders, order));
}

/* False if the stage has not ended in time, or if the job has failed before its beginning. */
static bool
serve(Online *online, const Stage *stage)
{
	MemoryContext own = AllocSetContextCreate(CurrentMemoryContext, "kluster order", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(own);
	TimestampTz since = GetCurrentTimestamp();
	bool has_ended = false;

	while (!TimestampDifferenceExceeds(since, GetCurrentTimestamp(), stage->milliseconds) &&
		   (stage->most_changed == 0 || kluster_changed_count(online->orders) <= stage->most_changed))
	{
		List *order = kluster_next_order(online->mailbox, Min(WAIT_MILLISECONDS, stage->milliseconds / 4));

		has_ended = is_order(order, stage->end);
		if (has_ended || (strcmp(stage->end, "begin") == 0 && kluster_progress_refusal() != NULL))
			break;
		if (order != NIL)
			obey(online, order);
		if (order != NIL && stage->is_silence)
			since = GetCurrentTimestamp();
		if (strcmp(stage->end, "begin") != 0)
			kluster_progress_beat();
		MemoryContextReset(own);
	}
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(own);
	return has_ended;
}

static void
serve_or_fail(Online *online, const Stage *stage)
{
	if (!serve(online, stage))
		ereport(
			ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errmsg("cannot change table \"%s\": its job has not answered for %d seconds",
					get_rel_name(online->relid), stage->milliseconds / 1000),
			 errhint(
				 "Try again. With kluster.online_rewrites = off the statement locks the table, and needs no job.")));
}

/* False if the statement has to do without a job. */
static bool
begin_job(Online *online)
{
	const Stage beginning = {.end = "begin", .milliseconds = kluster_rewrite_job_timeout};
	bool is_asked;
	const char *refusal;

	kluster_progress_begin(online->relid, "waiting for the job");
	online->mailbox = kluster_open_mailbox();
	online->orders = kluster_begin_orders(online->rewrites);
	kluster_address_mailbox(online->mailbox, kluster_progress_token());
	is_asked = kluster_progress_request(kluster_mailbox_number(online->mailbox));
	if (is_asked && serve(online, &beginning))
		return true;
	refusal = kluster_progress_refusal();
	if (kluster_online_rewrites_only)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("table \"%s\" would be locked while its rows are copied",
							   get_rel_name(online->relid)),
						errdetail("%s", refusal != NULL ? refusal : "No manager or agent has answered."),
						errhint("Try again later, or set kluster.online_rewrites_only to off.")));
	if (is_asked)
		ereport(NOTICE,
				(errmsg(IsA(online->statement, AlterTableStmt)
							? "table \"%s\" is locked while its rows are copied"
							: "writers or a failover may have to wait for the indexes of table \"%s\"",
						get_rel_name(online->relid)),
				 errdetail("%s", refusal != NULL ? refusal : "No manager or agent has answered.")));
	kluster_close_mailbox(online->mailbox);
	kluster_progress_withdraw();
	return false;
}

static void
create_copies(const Online *online)
{
	uint64 rows = 0;
	ListCell *cell;

	foreach(cell, kluster_copies_of(online->rewrites))
		kluster_create_copy(lfirst(cell));
	foreach(cell, online->rewrites)
		rows += kluster_estimated_rows(((const KlusterRewrite *) lfirst(cell))->before);
	kluster_progress_report("copying rows", 0, rows);
}

static List *
add_locks(List *locks, const List *tables, LOCKMODE mode)
{
	const ListCell *cell;

	foreach(cell, tables)
		locks = lappend(locks, kluster_relation_lock(lfirst_oid(cell), mode));
	return locks;
}

/* All that the statement will lock, so that it waits for no session and no other compute node with the table locked. */
static void
lock_tables(Online *online)
{
	int settings = NewGUCNestLevel();
	List *tables = find_all_inheritors(online->relid, NoLock, NULL);
	List *locks = add_locks(NIL, tables, online->mode);
	ListCell *cell;

	locks = add_locks(locks, kluster_tracked_acting(), ShareLock);
	foreach(cell, online->rewrites)
		locks = add_locks(locks, kluster_linked_tables(((const KlusterRewrite *) lfirst(cell))->after->relid),
						  ShareRowExclusiveLock);
	foreach(cell, online->locked)
	{
		const KlusterHeld *held = lfirst(cell);

		locks = lappend(locks, kluster_relation_lock(held->relid, held->mode));
	}
	foreach(cell, tables)
		locks = lappend(locks, kluster_relation_name_lock(get_rel_namespace(lfirst_oid(cell)),
														  get_rel_name(lfirst_oid(cell))));
	begin_attempt(online);
	(void) kluster_take_locks(locks, false);
	AtEOXact_GUC(true, settings);
}

/* A large transaction may have ended just now. Its rows are better copied without the lock. */
static void
attempt_lock(void *argument)
{
	Online *online = argument;
	Stage round = {.end = "ready",
				   .milliseconds = ROUND_MILLISECONDS * (online->slow_rounds + 1),
				   .most_changed = ROUND_ROWS * (online->slow_rounds + 1)};

	lock_tables(online);
	answer(online, "locked");
	if (serve(online, &round))
		return;
	online->slow_rounds++;
	ereport(ERROR, (errcode(ERRCODE_LOCK_NOT_AVAILABLE), errmsg("canceling statement due to lock timeout")));
}

static void
analyze_copies(void *argument)
{
	ListCell *cell;

	foreach(cell, kluster_copies_of(((const Online *) argument)->rewrites))
		kluster_analyze_copy(lfirst(cell));
}

/* Ends with the tables locked, and with an order `ready` that has no answer yet. */
static void
copy_and_lock(Online *online)
{
	static const Stage copying = {.end = "ready", .milliseconds = SILENT_MILLISECONDS, .is_silence = true};

	for (;;)
	{
		int slow_rounds = online->slow_rounds;
		ErrorData *error;

		serve_or_fail(online, &copying);
		error = online->attempts == 0 ? kluster_try_through_failover(analyze_copies, online) : NULL;
		if (error != NULL)
			ReThrowError(error);
		error = kluster_try(attempt_lock, online);
		if (error == NULL)
			return;
		accept_delay(online, error);
		/* The job waits for an answer, unless it is in the middle of its round. */
		if (slow_rounds != online->slow_rounds)
			serve_or_fail(online, &copying);
		answer(online, "busy");
	}
}

void
kluster_copy_last_changes(void)
{
	static const Stage closed = {.end = "last", .milliseconds = CLOSED_MILLISECONDS, .is_silence = true};

	answer(current, "closed");
	serve_or_fail(current, &closed);
	answer(current, "ok");
}

/* Steps 1 to 3. False if the statement needs no copy, or has to make it under its lock. */
static bool
prepare(Online *online)
{
	ListCell *cell;

	/* At first without a lock: most statements need no copy, and two locks in a row could cause a deadlock. */
	rehearse(online);
	if (online->rewrites == NIL)
		return false;
	while (kluster_take_locks(add_locks(NIL, find_all_inheritors(online->relid, NoLock, NULL),
										ShareUpdateExclusiveLock),
							  false))
		(void) kluster_catch_up();
	rehearse(online);
	foreach(cell, online->rewrites)
	{
		KlusterRewrite *rewrite = lfirst(cell);

		kluster_refuse_if_moving(rewrite->before, rewrite->after);
		kluster_refuse_shard_triggers(rewrite->before);
		rewrite->shards = kluster_shards_of(rewrite->before);
	}
	if (online->rewrites == NIL || !begin_job(online))
		return false;
	create_copies(online);
	answer(online, "ok");
	copy_and_lock(online);
	return true;
}

static void
attempt_only_lock(void *argument)
{
	lock_tables(argument);
}

void
kluster_lock_without_queue(Oid relid, LOCKMODE mode)
{
	Online online = {.relid = relid, .mode = mode};
	ErrorData *error;

	while ((error = kluster_try(attempt_only_lock, &online)) != NULL)
	{
		accept_delay(&online, error);
		kluster_pause(AGAIN_MILLISECONDS);
	}
}

bool
kluster_may_go_online(Oid relid, const Node *statement, bool outermost)
{
	/* The jobs of pg_restore add the same key to a table and to its parts, so they must take turns (dumped_index.h). */
	if (IsA(statement, AlterTableStmt) && kluster_restores_dump() &&
		(kluster_is_distributed(relid) || OidIsValid(kluster_table_of_part(relid))))
		return false;
	return !kluster_replaying() && kluster_online_rewrites && !IsInTransactionBlock(outermost) &&
		   may_rewrite(statement) && object_ownercheck(RelationRelationId, relid, GetUserId()) &&
		   is_large(relid, statement);
}

/* Readers would wait for its check, under the lock of the switch. */
static bool
may_be_global_key(Oid relid, const IndexStmt *statement)
{
	Bitmapset *covered = NULL;
	const ListCell *cell;

	if (!statement->unique || !kluster_is_distributed(relid))
		return false;
	foreach(cell, statement->indexParams)
	{
		const char *column = lfirst_node(IndexElem, cell)->name;

		if (column != NULL && kluster_is_distribution_column(list_make1_oid(relid), column))
			covered = bms_add_member(covered, get_attnum(relid, column));
	}
	return bms_num_members(covered) < kluster_read_key(relid)->count;
}

bool
kluster_must_build_online(Oid relid, const IndexStmt *statement, bool outermost)
{
	bool is_partitioned = get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE;
	bool must;
	List *tables;
	List *places = NIL;
	ListCell *cell;

	if (statement->concurrent || !kluster_online_rewrites || kluster_long_build_rows < 0 ||
		IsInTransactionBlock(outermost) || may_be_global_key(relid, statement) ||
		(is_partitioned && !statement->relation->inh) ||
		!object_ownercheck(RelationRelationId, relid, GetUserId()))
		return false;
	LockRelationOid(relid, AccessShareLock);
	tables = is_partitioned ? find_all_inheritors(relid, AccessShareLock, NULL) : list_make1_oid(relid);
	foreach(cell, tables)
		if (kluster_is_managed(lfirst_oid(cell)))
			places = lappend(places, kluster_read_place(lfirst_oid(cell)));
	must = kluster_is_long_build(places, 1);
	foreach(cell, tables)
		UnlockRelationOid(lfirst_oid(cell), AccessShareLock);
	return must;
}

bool
kluster_try_online(Oid relid, Node *statement, bool outermost, KlusterAlter alter)
{
	Online online = {.relid = relid, .statement = statement, .alter = alter, .mode = AccessExclusiveLock};

	if (!kluster_may_go_online(relid, statement, outermost) || !prepare(&online))
		return false;
	current = &online;
	PG_TRY();
	{
		alter(relid, statement);
	}
	PG_FINALLY();
	{
		current = NULL;
	}
	PG_END_TRY();
	kluster_close_mailbox(online.mailbox);
	return true;
}

void
kluster_alter_online(Oid relid, Node *statement, bool outermost, KlusterAlter alter)
{
	if (kluster_try_online(relid, statement, outermost, alter))
		return;

	/*
	 * Every statement on a table opens its indexes, so none can be dropped while the table is in use. PostgreSQL needs three
	 * transactions to get around this. Here the statement takes the lock for a moment.
	 */
	if ((IsA(statement, DropStmt) || kluster_reindexes_concurrently(statement)) && !kluster_replaying() &&
		object_ownercheck(RelationRelationId, relid, GetUserId()))
		kluster_lock_without_queue(relid, AccessExclusiveLock);
	alter(relid, statement);
}
