/*
 * reference_step.c: the logged changes for one key, and the queries for them.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "access/table.h"
#include "catalog/pg_inherits.h"
#include "miscadmin.h"
#include "optimizer/optimizer.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "constraints/deferred_key.h"
#include "constraints/reference_action.h"
#include "constraints/reference_check.h"
#include "constraints/reference_step.h"

/* The fields of a logged change: whether the row was deleted, the values of the key, and their replacements. */
#define MOST_FIELDS (1 + 2 * INDEX_MAX_KEYS)

/* The second read pointer of a log. */
#define AHEAD 1

void
kluster_store_change(KlusterKeyLog *log, const KlusterKeyChange *change)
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
	{
		log->changes = tuplestore_begin_heap(false, false, work_mem);
		(void) tuplestore_alloc_read_pointer(log->changes, 0);
	}
	tuplestore_putvalues(log->changes, log->slot->tts_tupleDescriptor, values, nulls);
	log->count++;
	log->has_updates = log->has_updates || !change->deletes;
	MemoryContextSwitchTo(caller);
}

/* The next change; valid until the next call. Never read beyond the end, or changes that are added later would be skipped. */
static KlusterKeyChange
next_change(KlusterKeyLog *log)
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

static KlusterLostValues *
lost_values_of(KlusterKeyLog *log)
{
	if (!log->has_asked)
		log->lost = kluster_begin_lost_values(log->reference);
	log->has_asked = true;
	return log->lost;
}

static bool
may_refuse_null(Relation relation, AttrNumber column)
{
	const TupleConstr *constraints = RelationGetDescr(relation)->constr;
	Bitmapset *checked = NULL;

	for (int i = 0; constraints != NULL && i < constraints->num_check; i++)
	{
		if (!constraints->check[i].ccvalid)
			return true;
		pull_varattnos(stringToNode(constraints->check[i].ccbin), 1, &checked);
	}
	return TupleDescAttr(RelationGetDescr(relation), column - 1)->attnotnull ||
		   bms_is_member(column - FirstLowInvalidHeapAttributeNumber, checked) ||
		   bms_is_member(-FirstLowInvalidHeapAttributeNumber, checked);
}

static void
read_referencing_table(KlusterKeyLog *log)
{
	const KlusterForeignKeyEntry *key = log->reference->key;
	ListCell *cell;

	foreach(cell, log->knows_table ? NIL : find_all_inheritors(key->relid, AccessShareLock, NULL))
	{
		Relation relation = table_open(lfirst_oid(cell), NoLock);

		log->is_noticed |= relation->trigdesc != NULL || relation->rd_rules != NULL;
		for (int i = 0; i < key->count; i++)
			log->may_refuse_null |=
				may_refuse_null(relation, get_attnum(lfirst_oid(cell),
													 get_attname(key->relid, key->columns[i], false)));
		table_close(relation, NoLock);
	}
	log->knows_table = true;
}

static bool
only_checks(char action)
{
	return action == FKCONSTR_ACTION_NOACTION || action == FKCONSTR_ACTION_RESTRICT;
}

static bool
is_deferred(const KlusterForeignKeyEntry *key, char action)
{
	return action == FKCONSTR_ACTION_NOACTION && key->deferrable &&
		   kluster_is_deferred_now(key->constraint, key->deferred);
}

/* Reads the next changes into `lost`. */
static KlusterKeyChange
collect_values(KlusterKeyLog *log, uint64 most)
{
	while ((uint64) log->lost->count < most && log->lost->count < KLUSTER_MOST_VALUES)
	{
		KlusterKeyChange change = next_change(log);

		kluster_add_lost_value(log->lost, &change.key);
	}
	return kluster_all_lost_values(log->lost);
}

static void
await_changes(KlusterKeyLog *log)
{
	if (log->awaited < log->count)
		kluster_await_referencing(log->reference);
	log->awaited = log->count;
}

/*
 * Searches ahead, up to the first values to which a row refers. The others pass their checks in any later turn too, because a row
 * that gets one of them has a check of its own.
 */
static void
probe(KlusterKeyLog *log)
{
	if (log->taken < log->probed || lost_values_of(log) == NULL)
		return;
	await_changes(log);
	tuplestore_copy_read_pointer(log->changes, 0, AHEAD);
	tuplestore_select_read_pointer(log->changes, AHEAD);
	log->cleared = log->probed = log->taken;
	while (log->cleared == log->probed && log->probed < log->count)
	{
		KlusterKeyChange all = collect_values(log, log->count - log->probed);

		log->probed += log->lost->count;
		if (!kluster_has_referencing(&log->lost->together, &all.key))
			log->cleared = log->probed;
		kluster_forget_lost_values(log->lost);
	}
	tuplestore_select_read_pointer(log->changes, 0);
}

/* Is the outcome the same if the actions of `log`, whose key has one column, overtake the changes in `other`? */
static bool
may_overtake(const KlusterKeyLog *log, KlusterKeyLog *other)
{
	const KlusterForeignKeyEntry *key = log->reference->key;
	const KlusterForeignKeyEntry *second = other->reference->key;

	if (other->has_updates || second->on_delete == FKCONSTR_ACTION_SETDEFAULT)
		return false;
	read_referencing_table(other);
	if (other->is_noticed && !only_checks(second->on_delete))
		return false;
	if (key->relid != second->relid || key->constraint == second->constraint ||
		is_deferred(second, second->on_delete))
		return true;
	if (only_checks(second->on_delete))
		probe(other);
	if (other->cleared >= other->due)
		return true;
	if (key->on_delete == FKCONSTR_ACTION_CASCADE && second->on_delete != FKCONSTR_ACTION_SETNULL)
		return second->on_delete == FKCONSTR_ACTION_CASCADE;
	for (int i = 0; i < second->count; i++)
		if (second->columns[i] == key->columns[0])
			return false;
	return only_checks(second->on_delete) ||
		   !(key->on_delete == FKCONSTR_ACTION_SETNULL ? log : other)->may_refuse_null;
}

static bool
may_act_together(KlusterKeyLog *log)
{
	ListCell *cell;

	if (log->keeps_order || log->due - log->taken < KLUSTER_FEWEST_VALUES ||
		only_checks(log->reference->key->on_delete) || lost_values_of(log) == NULL)
		return false;
	read_referencing_table(log);
	foreach(cell, log->statement->logs)
	{
		KlusterKeyLog *other = lfirst(cell);

		if (other->taken < other->due && !may_overtake(log, other))
			log->keeps_order = true;
	}
	return !log->keeps_order;
}

static void
act_together(KlusterKeyLog *log)
{
	KlusterKeyChange all = collect_values(log, log->due - log->taken);

	await_changes(log);
	log->taken += log->lost->count;
	log->statement->acting = &log->lost->together;
	kluster_act(&log->lost->together, &all);
	kluster_forget_lost_values(log->lost);
}

static void
act_alone(KlusterKeyLog *log)
{
	const KlusterForeignKeyEntry *key = log->reference->key;
	KlusterKeyChange change = next_change(log);
	char action = change.deletes ? key->on_delete : key->on_update;

	log->taken++;
	if (is_deferred(key, action))
		return;
	log->checked++;
	if (only_checks(action) && log->taken <= log->cleared)
		return;
	log->statement->acting = log->reference;
	kluster_act(log->reference, &change);
	if (kluster_leaves_rows(log->reference, &change))
		kluster_check_lost(log->reference, &change.key);
}

static void
check_new_value(KlusterKeyLog *log)
{
	KlusterReferenceCheck *check = kluster_begin_reference_check(log->reference, 1, log->statement->estate);
	KlusterKeyChange change = next_change(log);

	log->taken++;
	log->checked++;
	kluster_check_reference(check, &change.key);
	kluster_end_reference_check(check);
}

void
kluster_pass_change(KlusterKeyLog *log)
{
	const KlusterForeignKeyEntry *key = log->reference->key;
	char action = log->has_updates ? key->on_update : key->on_delete;

	if (log->passed++ < log->taken)
		return;
	if (!log->reference->at_referenced)
	{
		check_new_value(log);
		return;
	}
	if (log->taken >= log->awaited)
		await_changes(log);
	if (log->count - log->taken >= KLUSTER_FEWEST_VALUES && only_checks(action) && !is_deferred(key, action))
		probe(log);
	if (may_act_together(log))
		act_together(log);
	else
		act_alone(log);
	log->statement->acting = NULL;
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

void
kluster_check_rest(KlusterKeyLog *log)
{
	KlusterReferenceCheck *check =
		kluster_begin_reference_check(log->reference, log->count, log->statement->estate);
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
	log->count = log->due = log->passed = log->probed = log->cleared = log->awaited = log->taken =
		log->checked = 0;
}
