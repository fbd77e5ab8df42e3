/*
 * reference_log.c: collects the changes of a statement that concern compute keys, and enforces these keys at its end.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/partition.h"
#include "catalog/pg_type.h"
#include "commands/trigger.h"
#include "executor/executor.h"
#include "executor/spi.h"
#include "lib/ilist.h"
#include "miscadmin.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/tuplestore.h"

#include "constraints/deferred_key.h"
#include "constraints/deferred_trigger.h"
#include "read/own_changes.h"
#include "table/compute_key.h"
#include "table/watched_action.h"
#include "base/settings.h"
#include "constraints/reference.h"
#include "constraints/reference_action.h"
#include "constraints/reference_check.h"
#include "constraints/reference_log.h"
#include "constraints/reference_values.h"

/* The fields of a logged change: whether the row was deleted, the values of the key, and their replacements. */
#define MOST_FIELDS (1 + 2 * INDEX_MAX_KEYS)

/* The changes at one end of one key. */
typedef struct Log
{
	struct Statement *statement;
	Oid constraint;
	KlusterReference *reference;
	AttrNumber columns[INDEX_MAX_KEYS]; /* in the changed table */
	TupleDesc table;
	MemoryContext context;
	Tuplestorestate *changes; /* NULL: none */
	TupleTableSlot *slot;
	uint64 count;
	uint64 acted;	/* of these changes */
	uint64 awaited; /* the same for kluster_await_referencing() */
	uint64 taken;	/* those whose actions have run, which can be ahead of their turn */
	uint64 checked; /* those that were checked in their turn */
	bool has_updates;
	bool has_asked;			 /* for ... */
	KlusterLostValues *lost; /* ... this; NULL: each value goes alone */
} Log;

/* The logs of a statement, and of the actions that it causes. */
typedef struct Statement
{
	dlist_node link;
	EState *estate;
	uint64 number; /* lower than last_number once a function or trigger has begun a statement with logs */
	List *logs;
	List *to_act; /* the log of each change of a referenced row, in the order of these changes */
	const KlusterReference *acting; /* its action runs now; NULL: none */
	SubTransactionId acting_in;
	bool has_unchecked; /* one of the changes was sent without MySQL's checks */
	bool keeps_order;	/* of its actions, which could be noticed */
	MemoryContextCallback forget;
} Statement;

static dlist_head statements = DLIST_STATIC_INIT(statements);
static uint64 last_number = 0;

static void
forget(void *argument)
{
	dlist_delete(&((Statement *) argument)->link);
}

static Statement *
own_statement(const EState *estate)
{
	dlist_iter at;

	dlist_foreach(at, &statements)
	{
		Statement *statement = dlist_container(Statement, link, at.cur);

		if (statement->estate == estate)
			return statement;
	}
	return NULL;
}

/*
 * The statement for which this one is an action. Statements of triggers have their own logs, because they can be rolled back
 * separately.
 */
static Statement *
causing_statement(const EState *estate)
{
	dlist_iter at;

	dlist_foreach(at, &statements)
	{
		Statement *statement = dlist_container(Statement, link, at.cur);

		if (statement->acting != NULL && statement->acting_in == GetCurrentSubTransactionId() &&
			kluster_is_action(statement->acting, estate->es_sourceText))
			return statement;
	}
	return NULL;
}

static Statement *
statement_for(EState *estate)
{
	Statement *statement = causing_statement(estate);

	if (statement == NULL)
		statement = own_statement(estate);
	if (statement != NULL)
		return statement;
	statement = MemoryContextAllocZero(estate->es_query_cxt, sizeof(Statement));
	statement->estate = estate;
	statement->number = ++last_number;
	statement->forget.func = forget;
	statement->forget.arg = statement;
	dlist_push_head(&statements, &statement->link);
	MemoryContextRegisterResetCallback(estate->es_query_cxt, &statement->forget);
	return statement;
}

static Log *
make_log(const KlusterForeignKeyEntry *key, bool at_referenced, Relation relation)
{
	Log *log = palloc0(sizeof(Log));
	TupleDesc fields = CreateTemplateTupleDesc(1 + 2 * key->count);

	log->constraint = key->constraint;
	log->reference = kluster_reference(key->constraint, at_referenced);
	memcpy(log->columns, at_referenced ? key->referenced_columns : key->columns, sizeof(log->columns));
	log->table = CreateTupleDescCopy(RelationGetDescr(relation));
	log->context = CurrentMemoryContext;
	TupleDescInitEntry(fields, 1, NULL, BOOLOID, -1, 0);
	for (int i = 0; i < 2 * key->count; i++)
		TupleDescInitEntry(fields, (AttrNumber) (2 + i), NULL, log->reference->types[i % key->count], -1, 0);
	log->slot = MakeSingleTupleTableSlot(fields, &TTSOpsMinimalTuple);
	return log;
}

static Log *
log_for(EState *estate, const KlusterForeignKeyEntry *key, bool at_referenced, Relation relation)
{
	Statement *statement = statement_for(estate);
	MemoryContext caller;
	ListCell *cell;

	foreach(cell, statement->logs)
	{
		Log *log = lfirst(cell);

		if (log->constraint == key->constraint && log->reference->at_referenced == at_referenced)
			return log;
	}
	caller = MemoryContextSwitchTo(statement->estate->es_query_cxt);
	statement->logs = lappend(statement->logs, make_log(key, at_referenced, relation));
	((Log *) llast(statement->logs))->statement = statement;
	MemoryContextSwitchTo(caller);
	return llast(statement->logs);
}

/*
 * As in PostgreSQL, for programs that copy rows in any order. A shard still enforces its keys unless kluster.foreign_key_checks is off, and its
 * actions would leave index columns behind.
 */
static bool
is_enforced(const KlusterForeignKeyEntry *key)
{
	return kluster_foreign_key_checks && (SessionReplicationRole != SESSION_REPLICATION_ROLE_REPLICA ||
										  !kluster_is_compute_key(key->constraint));
}

static List *
begin_logs(EState *estate, Relation relation, const List *keys_to, const List *keys_from)
{
	List *logs = NIL;
	const ListCell *cell;

	foreach(cell, keys_to)
		if (is_enforced(lfirst(cell)))
			logs = lappend(logs, log_for(estate, lfirst(cell), true, relation));
	foreach(cell, keys_from)
		if (is_enforced(lfirst(cell)))
			logs = lappend(logs, log_for(estate, lfirst(cell), false, relation));
	return logs;
}

List *
kluster_begin_references(EState *estate, Relation relation)
{
	Oid relid = RelationGetRelid(relation);
	const Statement *cause = relation->trigdesc == NULL ? NULL : causing_statement(estate);

	/* That statement fires the AFTER triggers of its actions, with its own copy of them. */
	if (cause != NULL)
		(void) kluster_take_deferrable_triggers(ExecGetTriggerResultRel(cause->estate, relid, NULL));
	return begin_logs(estate, relation, kluster_compute_keys_to(relid), kluster_compute_keys_from(relid));
}

List *
kluster_begin_watched_references(EState *estate, Relation relation, CmdType command, bool is_observed)
{
	Oid relid = RelationGetRelid(relation);

	if (!kluster_is_watched(relid, command, is_observed))
		return NIL;
	return begin_logs(estate, relation, kluster_all_keys_to(relid),
					  command == CMD_DELETE ? NIL : kluster_all_keys_from(relid));
}

bool
kluster_is_referenced(const List *logs)
{
	/* begin_logs() puts these logs first. */
	return logs != NIL && ((const Log *) linitial(logs))->reference->at_referenced;
}

/* The values of the key in a row; all NULL without a row. */
static KlusterKeyRow
values_before(const Log *log, HeapTuple row)
{
	KlusterKeyRow key = {{0}};

	for (int i = 0; i < log->reference->key->count; i++)
	{
		key.nulls[i] = true;
		if (row != NULL)
			key.values[i] = heap_getattr(row, log->columns[i], log->table, &key.nulls[i]);
	}
	return key;
}

static KlusterKeyRow
values_after(const Log *log, TupleTableSlot *row)
{
	KlusterKeyRow key = values_before(log, NULL);

	for (int i = 0; row != NULL && i < log->reference->key->count; i++)
		key.values[i] = slot_getattr(row, log->columns[i], &key.nulls[i]);
	return key;
}

static bool
are_same(const Log *log, const KlusterKeyRow *one, const KlusterKeyRow *other)
{
	for (int i = 0; i < log->reference->key->count; i++)
	{
		Form_pg_attribute column = TupleDescAttr(log->table, log->columns[i] - 1);

		if (one->nulls[i] != other->nulls[i] ||
			(!one->nulls[i] &&
			 !datum_image_eq(one->values[i], other->values[i], column->attbyval, column->attlen)))
			return false;
	}
	return true;
}

bool
kluster_takes_over_checks(const List *logs, HeapTuple before, TupleTableSlot *after)
{
	const ListCell *cell;

	foreach(cell, logs)
	{
		const Log *log = lfirst(cell);
		KlusterKeyRow old = values_before(log, before);
		KlusterKeyRow new = values_after(log, after);

		if ((log->reference->at_referenced || kluster_in_watched_action) && !are_same(log, &old, &new))
		{
			log->statement->has_unchecked = true;
			return true;
		}
	}
	return false;
}

static void
append(Log *log, const KlusterKeyChange *change)
{
	MemoryContext caller = MemoryContextSwitchTo(log->context);
	int count = log->reference->key->count;
	Datum values[MOST_FIELDS] = {BoolGetDatum(change->deletes)};
	bool nulls[MOST_FIELDS] = {false};

	memcpy(&values[1], change->key.values, sizeof(Datum) * count);
	memcpy(&nulls[1], change->key.nulls, sizeof(bool) * count);
	memcpy(&values[1 + count], change->replacement.values, sizeof(Datum) * count);
	memcpy(&nulls[1 + count], change->replacement.nulls, sizeof(bool) * count);
	if (log->changes == NULL)
		log->changes = tuplestore_begin_heap(false, false, work_mem);
	tuplestore_putvalues(log->changes, log->slot->tts_tupleDescriptor, values, nulls);
	log->count++;
	log->has_updates = log->has_updates || !change->deletes;
	if (log->reference->at_referenced)
		log->statement->to_act = lappend(log->statement->to_act, log);
	MemoryContextSwitchTo(caller);
}

/* The next change; valid until the next call. Never read beyond the end, or changes that are added later would be skipped. */
static KlusterKeyChange
next_change(Log *log)
{
	MemoryContext caller = MemoryContextSwitchTo(log->context);
	int count = log->reference->key->count;
	TupleTableSlot *slot = log->slot;
	KlusterKeyChange change = {0};

	CHECK_FOR_INTERRUPTS();
	if (!tuplestore_gettupleslot(log->changes, true, true, slot))
		elog(ERROR, "a change for foreign key \"%s\" is lost", log->reference->name);
	MemoryContextSwitchTo(caller);
	slot_getallattrs(slot);
	change.deletes = DatumGetBool(slot->tts_values[0]);
	memcpy(change.key.values, &slot->tts_values[1], sizeof(Datum) * count);
	memcpy(change.key.nulls, &slot->tts_isnull[1], sizeof(bool) * count);
	memcpy(change.replacement.values, &slot->tts_values[1 + count], sizeof(Datum) * count);
	memcpy(change.replacement.nulls, &slot->tts_isnull[1 + count], sizeof(bool) * count);
	return change;
}

static void
log_change(Log *log, HeapTuple before, TupleTableSlot *after)
{
	KlusterKeyRow old = values_before(log, before);
	KlusterKeyRow new = values_after(log, after);
	KlusterKeyChange change = {.deletes = after == NULL, .key = old, .replacement = new};

	/* A function may have changed the row since it was read. A key that seems unchanged is then written back, and needs a check. */
	bool may_be_stale =
		!log->reference->at_referenced && log->statement->number != last_number &&
		kluster_is_changed_since(log->reference->changed, log->statement->estate->es_output_cid + 1);

	if (!may_be_stale && are_same(log, &old, &new))
		return;
	if (!log->reference->at_referenced)
		change = (KlusterKeyChange){.key = new, .replacement = values_after(log, NULL)};
	if (kluster_can_violate(log->reference, &change.key))
		append(log, &change);
}

void
kluster_log_change(const List *logs, HeapTuple before, TupleTableSlot *after)
{
	const ListCell *cell;

	foreach(cell, logs)
		log_change(lfirst(cell), before, after);
}

void
kluster_log_move(const List *logs, HeapTuple before, TupleTableSlot *after, Oid root)
{
	const ListCell *cell;

	foreach(cell, logs)
	{
		Log *log = lfirst(cell);
		Oid referenced = log->reference->key->referenced;

		if (!log->reference->at_referenced)
			continue;
		if (referenced == root || list_member_oid(get_partition_ancestors(root), referenced))
			log_change(log, before, after);
		else if (referenced == log->reference->changed)
			log_change(log, before, NULL);
		else
			ereport(
				ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot move a row to another partition, because foreign key \"%s\" refers to \"%s\"",
						log->reference->key->name, get_rel_name(referenced)),
				 errhint("Let the foreign key refer to table \"%s\".", get_rel_name(root))));
	}
}

static KlusterLostValues *
lost_values_of(Log *log)
{
	if (!log->has_asked)
		log->lost = kluster_begin_lost_values(log->reference);
	log->has_asked = true;
	return log->lost;
}

/* May the actions for later rows run before those of other keys for this one? RESTRICT depends on what the others have removed. */
static bool
may_reorder(Statement *statement)
{
	bool restricts = false;
	bool acts = false;
	ListCell *cell;

	foreach(cell, statement->keeps_order ? NIL : statement->logs)
	{
		const Log *log = lfirst(cell);
		char action = log->reference->key->on_delete;

		if (!log->reference->at_referenced)
			continue;
		restricts = restricts || action == FKCONSTR_ACTION_RESTRICT;
		acts = acts || action == FKCONSTR_ACTION_CASCADE || action == FKCONSTR_ACTION_SETNULL;
		if (log->has_updates || (restricts && acts) || action == FKCONSTR_ACTION_SETDEFAULT ||
			kluster_notices_order(log->reference))
			statement->keeps_order = true;
	}
	return !statement->keeps_order;
}

static void
act_together(Log *log)
{
	KlusterLostValues *lost = log->lost;
	KlusterKeyChange change;

	for (; log->taken < log->count && lost->count < KLUSTER_MOST_VALUES; log->taken++)
	{
		change = next_change(log);
		kluster_add_lost_value(lost, &change.key);
	}
	change = kluster_all_lost_values(lost);
	log->statement->acting = &lost->together;
	if (log->reference->key->on_delete != FKCONSTR_ACTION_RESTRICT)
		kluster_act(&lost->together, &change);
	else if (kluster_has_referencing(&lost->together, &change.key))
		for (int i = 0; i < lost->count; i++)
			kluster_check_restricted(log->reference, &(KlusterKeyRow){.values = {lost->values[i]}});
	kluster_forget_lost_values(lost);
}

/* As in PostgreSQL, so that the action of a later key cannot remove the rows first. Many values are checked together at the end. */
static bool
is_checked_in_turn(const Log *log, const KlusterKeyChange *change)
{
	const KlusterForeignKeyEntry *key = log->reference->key;
	char action = change->deletes ? key->on_delete : key->on_update;

	return action == FKCONSTR_ACTION_SETDEFAULT ||
		   (action == FKCONSTR_ACTION_NOACTION && log->count < KLUSTER_FEWEST_VALUES &&
			!(key->deferrable && kluster_is_deferred_now(key->constraint, key->deferred)));
}

static void
act_alone(Log *log)
{
	KlusterKeyChange change = next_change(log);

	log->taken++;
	log->statement->acting = log->reference;
	kluster_act(log->reference, &change);
	if (!is_checked_in_turn(log, &change))
		return;
	kluster_check_lost(log->reference, &change.key);
	log->checked++;
}

static void
act(Statement *statement)
{
	/* By index, because actions add changes. */
	for (int i = 0; i < list_length(statement->to_act); i++)
	{
		Log *log = list_nth(statement->to_act, i);

		if (log->acted++ == log->awaited)
		{
			log->awaited = log->count;
			kluster_await_referencing(log->reference);
		}
		if (log->acted <= log->taken)
			continue;
		statement->acting_in = GetCurrentSubTransactionId();
		kluster_in_watched_action = kluster_in_watched_action || statement->has_unchecked;
		if (log->count - log->taken >= KLUSTER_FEWEST_VALUES && lost_values_of(log) != NULL &&
			may_reorder(statement))
			act_together(log);
		else
			act_alone(log);
		statement->acting = NULL;
	}
	statement->to_act = NIL;
}

/* Usually no row refers to any of the values. */
static void
check_together(KlusterReferenceCheck *check, KlusterLostValues *lost)
{
	KlusterKeyChange all = kluster_all_lost_values(lost);

	if (lost->count < KLUSTER_FEWEST_VALUES || kluster_has_referencing(&lost->together, &all.key))
		for (int i = 0; i < lost->count; i++)
			kluster_check_reference(check, &(KlusterKeyRow){.values = {lost->values[i]}});
	kluster_forget_lost_values(lost);
}

static void
check(Log *log)
{
	KlusterReferenceCheck *check = kluster_begin_reference_check(log->reference, log->count);
	KlusterLostValues *lost = log->count >= KLUSTER_FEWEST_VALUES ? lost_values_of(log) : NULL;

	tuplestore_rescan(log->changes);
	for (uint64 done = 0; log->checked < log->count && done < log->count; done++)
	{
		KlusterKeyChange change = next_change(log);

		if (log->reference->at_referenced && !kluster_leaves_rows(log->reference, &change))
			continue;
		if (lost == NULL)
			kluster_check_reference(check, &change.key);
		else
			kluster_add_lost_value(lost, &change.key);
		if (lost != NULL && lost->count == KLUSTER_MOST_VALUES)
			check_together(check, lost);
	}
	if (lost != NULL)
		check_together(check, lost);
	kluster_end_reference_check(check);
	tuplestore_end(log->changes);
	log->changes = NULL;
	log->count = log->acted = log->awaited = log->taken = log->checked = 0;
	log->has_asked = false;
}

static bool
has_changes(const Statement *statement)
{
	ListCell *cell;

	foreach(cell, statement->logs)
		if (((const Log *) lfirst(cell))->count > 0)
			return true;
	return false;
}

static void
run_actions(Statement *statement)
{
	bool was_watched = kluster_in_watched_action;

	PG_TRY();
	{
		act(statement);
	}
	PG_FINALLY();
	{
		kluster_in_watched_action = was_watched;
	}
	PG_END_TRY();
}

void
kluster_enforce_references(EState *estate)
{
	Statement *statement = own_statement(estate);
	ListCell *cell;

	if (statement == NULL || !has_changes(statement))
		return;
	kluster_begin_reference_queries();
	run_actions(statement);
	foreach(cell, statement->logs)
	{
		Log *log = lfirst(cell);

		if (log->count > 0)
			check(log);
		kluster_forget_reference_plans(log->reference);
	}
	kluster_end_reference_queries();
}
