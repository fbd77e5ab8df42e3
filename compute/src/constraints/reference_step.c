/*
 * reference_step.c: the logged changes for one key, and the queries for them.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/sysattr.h"
#include "access/table.h"
#include "catalog/pg_inherits.h"
#include "miscadmin.h"
#include "optimizer/optimizer.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/index_parts.h"
#include "constraints/reference_action.h"
#include "constraints/reference_ahead.h"
#include "constraints/reference_check.h"
#include "constraints/reference_known.h"
#include "constraints/reference_later.h"
#include "constraints/reference_step.h"

/* The fields of a logged change: whether the row was deleted, the values of the key, and their replacements. */
#define MOST_FIELDS (1 + 2 * INDEX_MAX_KEYS)

/* The second read pointer of a log. */
#define AHEAD 1

static uint64 turns = 0;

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
	log->last_turn = ++turns;
	if (log->count++ == 0)
		log->first_turn = turns;
	log->has_deletes |= change->deletes;
	log->has_updates = log->has_updates || !change->deletes;
	MemoryContextSwitchTo(caller);
}

void
kluster_look_ahead(KlusterKeyLog *log, bool begins)
{
	if (begins)
		tuplestore_copy_read_pointer(log->changes, 0, AHEAD);
	tuplestore_select_read_pointer(log->changes, begins ? AHEAD : 0);
}

KlusterKeyChange
kluster_next_change(KlusterKeyLog *log)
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

/* The columns in which NULL can lead to a conflict with another row, numbered as by pull_varattnos(). */
static Bitmapset *
compared_despite_null(Relation relation)
{
	Bitmapset *columns = NULL;
	ListCell *cell;

	foreach(cell, RelationGetIndexList(relation))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);
		Form_pg_index form = index->rd_index;

		if (form->indisunique || form->indisexclusion)
			pull_varattnos((Node *) list_make2(kluster_index_expressions(index),
											   kluster_index_predicate(index)),
						   1, &columns);
		for (int i = 0; form->indnullsnotdistinct && i < form->indnkeyatts; i++)
			if (form->indkey.values[i] != 0)
				columns =
					bms_add_member(columns, form->indkey.values[i] - FirstLowInvalidHeapAttributeNumber);
		index_close(index, AccessShareLock);
	}
	return columns;
}

static bool
may_refuse_null(Relation relation, AttrNumber column)
{
	const TupleConstr *constraints = RelationGetDescr(relation)->constr;
	Bitmapset *checked = compared_despite_null(relation);

	for (int i = 0; constraints != NULL && i < constraints->num_check; i++)
	{
		if (!constraints->check[i].ccvalid)
			return true;
		pull_varattnos(stringToNode(constraints->check[i].ccbin), 1, &checked);
	}
	/* Only the expressions of generated columns name other columns. */
	for (int i = 0; constraints != NULL && constraints->has_generated_stored && i < constraints->num_defval;
		 i++)
		pull_varattnos(stringToNode(constraints->defval[i].adbin), 1, &checked);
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

static char
action_of(const KlusterKeyLog *log)
{
	return log->has_updates ? log->reference->key->on_update : log->reference->key->on_delete;
}

static bool
only_checks(char action)
{
	return action == FKCONSTR_ACTION_NOACTION || action == FKCONSTR_ACTION_RESTRICT;
}

static bool
is_deferred(const KlusterForeignKeyEntry *key, char action)
{
	return action == FKCONSTR_ACTION_NOACTION && kluster_is_deferred_key(key);
}

static void
await_changes(KlusterKeyLog *log, uint64 end)
{
	if (log->awaited >= end)
		return;
	kluster_await_referencing(log->reference);
	log->awaited = log->count;
}

/* Reads the changes from number `at` on into `lost`, unless nothing refers to them. Returns where it has stopped. */
static uint64
collect_values(KlusterKeyLog *log, uint64 at, uint64 end, bool with_replacements)
{
	for (end = Min(end, at + KLUSTER_MOST_VALUES); at < end; at++)
	{
		KlusterKeyChange change = kluster_next_change(log);

		if (!kluster_is_known_value(log->reference, &change.key))
			kluster_add_lost_value(log->lost, &change, with_replacements);
	}
	await_changes(log, end);
	return end;
}

/*
 * Searches ahead, up to the first values to which a row refers. The others pass their checks in any later turn too, because a row
 * that gets one of them has a check of its own.
 */
static void
search_ahead(KlusterKeyLog *log)
{
	bool has_found = false;

	if (log->taken < log->searched || lost_values_of(log) == NULL)
		return;
	kluster_look_ahead(log, true);
	log->cleared = log->searched = log->taken;
	while (!has_found && log->searched < log->count)
	{
		log->searched = collect_values(log, log->searched, log->count, false);
		while (!has_found && log->lost->rows != NIL)
		{
			KlusterKeyChange some = kluster_take_lost_values(log->lost);

			has_found = kluster_has_referencing(&log->lost->together, &some.key);
		}
		if (!has_found)
			log->cleared = log->searched;
		kluster_forget_lost_values(log->lost);
	}
	kluster_look_ahead(log, false);
}

/* Is the outcome the same if the actions of `log` overtake the changes in `other`? */
static bool
may_overtake(const KlusterKeyLog *log, KlusterKeyLog *other)
{
	const KlusterForeignKeyEntry *key = log->reference->key;
	const KlusterForeignKeyEntry *second = other->reference->key;

	if (!other->reference->at_referenced || (other->has_updates && other->has_deletes) ||
		action_of(other) == FKCONSTR_ACTION_SETDEFAULT)
		return false;
	read_referencing_table(other);
	if (other->is_noticed && !only_checks(action_of(other)))
		return false;
	/* Another partition. One of its values can become one of this log, or the reverse. */
	if (key->constraint == second->constraint)
		return other == log || other->first_turn > log->last_turn ||
			   !(log->has_updates || other->has_updates);
	if (key->relid != second->relid || is_deferred(second, action_of(other)))
		return true;
	if (log->has_updates || other->has_updates)
		return false;
	if (only_checks(second->on_delete))
		search_ahead(other);
	if (other->cleared >= other->due)
		return true;
	if (key->on_delete == FKCONSTR_ACTION_CASCADE && second->on_delete != FKCONSTR_ACTION_SETNULL)
		return second->on_delete == FKCONSTR_ACTION_CASCADE;
	for (int i = 0; i < second->count; i++)
		for (int k = 0; k < key->count; k++)
			if (second->columns[i] == key->columns[k])
				return false;
	return only_checks(second->on_delete) ||
		   !(key->on_delete == FKCONSTR_ACTION_SETNULL ? log : other)->may_refuse_null;
}

static bool
may_act_together(KlusterKeyLog *log)
{
	ListCell *cell;

	if (log->keeps_order || log->due - log->taken < 2 || only_checks(action_of(log)) ||
		lost_values_of(log) == NULL)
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

/* Where the next updates end that can go together. The order matters once a row gets a value that another one has had. */
static uint64
end_of_independent(KlusterKeyLog *log)
{
	HTAB *seen = kluster_make_digests();
	uint64 end = log->taken;

	kluster_look_ahead(log, true);
	for (; end < Min(log->due, log->taken + KLUSTER_MOST_VALUES); end++)
	{
		KlusterKeyChange change = kluster_next_change(log);
		KlusterRowDigest before = kluster_value_digest(log->reference, &change.key);
		KlusterRowDigest after = kluster_value_digest(log->reference, &change.replacement);

		if (!kluster_can_violate(log->reference, &change.replacement) ||
			!kluster_note(seen, (const char *) &before, sizeof(before)) ||
			!kluster_note(seen, (const char *) &after, sizeof(after)))
			break;
	}
	kluster_look_ahead(log, false);
	hash_destroy(seen);
	return end;
}

static void
act_together(KlusterKeyLog *log, uint64 end)
{
	log->taken = collect_values(log, log->taken, end, log->has_updates);
	log->statement->acting = &log->lost->together;
	while (log->lost->rows != NIL)
	{
		KlusterKeyChange some = kluster_take_lost_values(log->lost);

		kluster_act(&log->lost->together, &some);
	}
	kluster_forget_lost_values(log->lost);
}

/* An action fires triggers for statements also if it finds no row. */
static bool
needs_nothing(KlusterKeyLog *log, const KlusterKeyChange *change, char action)
{
	if (only_checks(action))
		return log->taken <= log->cleared || kluster_is_known_value(log->reference, &change->key);
	if (!kluster_is_known_value(log->reference, &change->key))
		return false;
	read_referencing_table(log);
	return !log->is_noticed;
}

static void
act_alone(KlusterKeyLog *log)
{
	const KlusterForeignKeyEntry *key = log->reference->key;
	KlusterKeyChange change = kluster_next_change(log);
	char action = change.deletes ? key->on_delete : key->on_update;

	log->taken++;
	if (needs_nothing(log, &change, action))
	{
		log->checked++;
		return;
	}
	await_changes(log, log->taken);
	if (is_deferred(key, action))
		return;
	log->checked++;
	log->statement->acting = log->reference;
	kluster_act(log->reference, &change);
	if (kluster_leaves_rows(log->reference, &change))
		kluster_check_reference(log->reference, &change.key);
}

static void
check_new_value(KlusterKeyLog *log)
{
	KlusterKeyChange change = kluster_next_change(log);

	log->taken++;
	log->checked++;
	kluster_check_reference(log->reference, &change.key);
}

void
kluster_pass_change(KlusterKeyLog *log)
{
	const KlusterForeignKeyEntry *key = log->reference->key;
	char action = action_of(log);
	uint64 end;

	if (log->passed++ < log->taken)
		return;
	kluster_probe_ahead(log);
	if (!log->reference->at_referenced)
	{
		check_new_value(log);
		return;
	}
	if (log->count - log->taken >= 2 && only_checks(action) && !is_deferred(key, action))
		search_ahead(log);
	end = !may_act_together(log) ? 0 : log->has_updates ? end_of_independent(log) : log->due;
	if (end > log->taken + 1)
		act_together(log, end);
	else
		act_alone(log);
	log->statement->acting = NULL;
}

void
kluster_check_rest(KlusterKeyLog *log)
{
	KlusterReference *reference = log->reference;
	bool waits = kluster_is_deferred_key(reference->key);
	KlusterLaterValues *later = NULL;

	tuplestore_rescan(log->changes);
	for (log->taken = 0; log->checked < log->count && log->taken < log->count; log->taken++)
	{
		KlusterKeyChange change;

		if (!reference->at_referenced)
			kluster_probe_ahead(log);
		change = kluster_next_change(log);
		if (reference->at_referenced && !kluster_leaves_rows(reference, &change))
			continue;
		if (waits)
			later = kluster_put_value_off(later, reference, &change.key, log->statement->estate);
		else
			kluster_check_reference(reference, &change.key);
	}
	tuplestore_end(log->changes);
	log->changes = NULL;
	log->count = log->due = log->passed = log->taken = log->checked = 0;
	log->asked = log->awaited = log->searched = log->cleared = 0;
}
