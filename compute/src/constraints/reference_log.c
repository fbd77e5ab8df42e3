/*
 * reference_log.c: collects the changes of a statement that concern foreign keys, and enforces these keys at its end.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/partition.h"
#include "catalog/pg_type.h"
#include "commands/trigger.h"
#include "constraints/after_trigger.h"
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
#include "constraints/reference_known.h"
#include "constraints/reference_turn.h"
#include "read/own_changes.h"
#include "table/table_keys.h"
#include "base/settings.h"
#include "constraints/reference.h"
#include "constraints/reference_action.h"
#include "constraints/reference_check.h"
#include "constraints/reference_log.h"

static dlist_head statements = DLIST_STATIC_INIT(statements);
static uint64 last_number = 0;

static void
forget(void *argument)
{
	dlist_delete(&((KlusterKeyLogs *) argument)->link);
}

static KlusterKeyLogs *
own_statement(const EState *estate)
{
	dlist_iter at;

	dlist_foreach(at, &statements)
	{
		KlusterKeyLogs *statement = dlist_container(KlusterKeyLogs, link, at.cur);

		if (statement->estate == estate)
			return statement;
	}
	return NULL;
}

/*
 * The statement for which this one is an action. Statements of triggers have their own logs, because they can be rolled back
 * separately.
 */
static KlusterKeyLogs *
causing_statement(const EState *estate)
{
	dlist_iter at;

	dlist_foreach(at, &statements)
	{
		KlusterKeyLogs *statement = dlist_container(KlusterKeyLogs, link, at.cur);

		if (statement->acting != NULL && statement->acting_in == GetCurrentSubTransactionId() &&
			(estate->es_top_eflags & EXEC_FLAG_SKIP_TRIGGERS) != 0 &&
			kluster_is_action(statement->acting, estate->es_sourceText))
			return statement;
	}
	return NULL;
}

static KlusterKeyLogs *
statement_for(EState *estate)
{
	KlusterKeyLogs *statement = causing_statement(estate);

	if (statement == NULL)
		statement = own_statement(estate);
	if (statement != NULL)
		return statement;
	statement = MemoryContextAllocZero(estate->es_query_cxt, sizeof(KlusterKeyLogs));
	statement->estate = estate;
	statement->number = ++last_number;
	statement->forget.func = forget;
	statement->forget.arg = statement;
	dlist_push_head(&statements, &statement->link);
	MemoryContextRegisterResetCallback(estate->es_query_cxt, &statement->forget);
	return statement;
}

static KlusterKeyLog *
make_log(Oid constraint, bool at_referenced, Relation relation)
{
	const KlusterForeignKeyEntry *key = kluster_read_foreign_key_entry(constraint);
	KlusterKeyLog *log = palloc0(sizeof(KlusterKeyLog));
	TupleDesc fields = CreateTemplateTupleDesc(1 + 2 * key->count);

	log->constraint = constraint;
	log->is_off = SessionReplicationRole == SESSION_REPLICATION_ROLE_REPLICA ||
				  kluster_is_disabled_key(RelationGetRelid(relation), constraint);
	log->reference = kluster_reference(constraint, at_referenced);
	memcpy(log->columns, at_referenced ? key->referenced_columns : key->columns, sizeof(log->columns));
	log->table = CreateTupleDescCopy(RelationGetDescr(relation));
	log->meets_triggers = relation->trigdesc != NULL && (relation->trigdesc->trig_update_after_row ||
														 relation->trigdesc->trig_delete_after_row ||
														 relation->trigdesc->trig_insert_after_row);
	log->context = CurrentMemoryContext;
	TupleDescInitEntry(fields, 1, NULL, BOOLOID, -1, 0);
	for (int i = 0; i < 2 * key->count; i++)
		TupleDescInitEntry(fields, (AttrNumber) (2 + i), NULL, log->reference->types[i % key->count], -1, 0);
	log->slot = MakeSingleTupleTableSlot(fields, &TTSOpsMinimalTuple);
	return log;
}

static KlusterKeyLog *
log_for(EState *estate, Oid constraint, bool at_referenced, Relation relation)
{
	KlusterKeyLogs *statement = statement_for(estate);
	MemoryContext caller;
	ListCell *cell;

	foreach(cell, statement->logs)
	{
		KlusterKeyLog *log = lfirst(cell);

		if (log->constraint == constraint && log->reference->at_referenced == at_referenced)
			return log;
	}
	caller = MemoryContextSwitchTo(statement->estate->es_query_cxt);
	statement->logs = lappend(statement->logs, make_log(constraint, at_referenced, relation));
	((KlusterKeyLog *) llast(statement->logs))->statement = statement;
	MemoryContextSwitchTo(caller);
	return llast(statement->logs);
}

static List *
begin_logs(EState *estate, Relation relation)
{
	List *logs = NIL;
	const ListCell *cell;

	if (!kluster_foreign_key_checks)
		return NIL;
	foreach(cell, kluster_keys_to(RelationGetRelid(relation)))
		logs = lappend(logs, log_for(estate, lfirst_oid(cell), true, relation));
	foreach(cell, kluster_keys_from(RelationGetRelid(relation)))
		logs = lappend(logs, log_for(estate, lfirst_oid(cell), false, relation));
	return logs;
}

List *
kluster_begin_references(EState *estate, Relation relation)
{
	Oid relid = RelationGetRelid(relation);
	const KlusterKeyLogs *cause = relation->trigdesc == NULL ? NULL : causing_statement(estate);

	/* That statement fires the AFTER triggers of its actions, with its own copy of them. */
	if (cause != NULL)
		kluster_take_after_triggers(cause->estate, ExecGetTriggerResultRel(cause->estate, relid, NULL));
	return begin_logs(estate, relation);
}

bool
kluster_is_referenced(const List *logs)
{
	/* begin_logs() puts these logs first. */
	return logs != NIL && ((const KlusterKeyLog *) linitial(logs))->reference->at_referenced;
}

/* The values of the key in a row; all NULL without a row. */
static KlusterKeyRow
values_before(const KlusterKeyLog *log, HeapTuple row)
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
values_after(const KlusterKeyLog *log, TupleTableSlot *row)
{
	KlusterKeyRow key = values_before(log, NULL);

	for (int i = 0; row != NULL && i < log->reference->key->count; i++)
		key.values[i] = slot_getattr(row, log->columns[i], &key.nulls[i]);
	return key;
}

static bool
are_same(const KlusterKeyLog *log, const KlusterKeyRow *one, const KlusterKeyRow *other)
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

static void
log_change(KlusterKeyLog *log, HeapTuple before, TupleTableSlot *after)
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
	if (!kluster_can_violate(log->reference, &change.key))
		return;
	kluster_forget_known_values(!log->reference->at_referenced);
	log->statement->has_changes[log->reference->at_referenced] = true;
	if (!log->is_off)
		kluster_append_change(log, &change);
}

static bool
has_triggers(const List *targets)
{
	const ListCell *cell;

	foreach(cell, targets)
		if (((const ResultRelInfo *) lfirst(cell))->ri_TrigDesc != NULL)
			return true;
	return false;
}

/* Also the statement triggers of a partitioned table count. */
static bool
may_queue_triggers(const EState *estate)
{
	return has_triggers(estate->es_opened_result_relations) ||
		   has_triggers(estate->es_tuple_routing_result_relations);
}

/* Before and after a row: no turn may reach across a trigger. */
static void
part_turns(const List *logs)
{
	const KlusterKeyLog *log = logs == NIL ? NULL : linitial(logs);
	KlusterKeyLogs *statement = log == NULL ? NULL : log->statement;

	if (statement != NULL && statement->is_open &&
		(log->meets_triggers ||
		 (statement->acting == NULL && statement->estate->es_plannedstmt->hasModifyingCTE &&
		  may_queue_triggers(statement->estate))))
		statement->is_open = false;
}

void
kluster_log_change(const List *logs, HeapTuple before, TupleTableSlot *after)
{
	const ListCell *cell;

	part_turns(logs);
	foreach(cell, logs)
		log_change(lfirst(cell), before, after);
	part_turns(logs);
}

void
kluster_log_move(const List *logs, HeapTuple before, TupleTableSlot *after, Oid root)
{
	const ListCell *cell;

	part_turns(logs);
	foreach(cell, logs)
	{
		KlusterKeyLog *log = lfirst(cell);
		Oid referenced = log->reference->key->referenced;

		if (!log->reference->at_referenced)
			continue;
		if (referenced == root || list_member_oid(get_partition_ancestors(root), referenced))
			log_change(log, before, after);
		else if (referenced == log->reference->changed || log->is_off)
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

void
kluster_enforce_references(EState *estate)
{
	KlusterKeyLogs *statement = own_statement(estate);
	KlusterKeyLogs *cause = causing_statement(estate);

	if (statement != NULL)
		kluster_begin_turns(statement);
	if (cause != NULL && may_queue_triggers(estate))
		cause->is_open = false;
}

bool
kluster_has_turns_left(const EState *estate)
{
	const KlusterKeyLogs *statement = own_statement(estate);

	return statement != NULL && statement->queue != NIL;
}

bool
kluster_has_logging_statements(void)
{
	return !dlist_is_empty(&statements);
}
