/*
 * action_order.c: can anything tell in which order the foreign keys of a change act and check?
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_trigger.h"
#include "commands/trigger.h"
#include "utils/fmgroids.h"
#include "utils/syscache.h"

#include "table/action_order.h"
#include "table/foreign_key.h"

/* A key that the change reaches. */
typedef struct Step
{
	const KlusterForeignKeyEntry *key;
	CmdType cause;	/* in the referenced table */
	CmdType effect; /* in the referencing one; CMD_NOTHING: a check */
	bool is_first;	/* for the rows of the statement itself */
} Step;

static bool
has_trigger_for(KlusterTableChange change)
{
	Relation catalog = table_open(TriggerRelationId, AccessShareLock);
	int event = change.command == CMD_DELETE ? TRIGGER_TYPE_DELETE : TRIGGER_TYPE_UPDATE;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;
	bool has = false;

	ScanKeyInit(&key, Anum_pg_trigger_tgrelid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(change.relid));
	scan = systable_beginscan(catalog, TriggerRelidNameIndexId, true, NULL, 1, &key);
	while (!has && HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		Form_pg_trigger trigger = (Form_pg_trigger) GETSTRUCT(tuple);

		has = (trigger->tgtype & event) != 0 && trigger->tgenabled != TRIGGER_DISABLED;
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return has;
}

/* From the catalogs, because opening the table would lock it. */
bool
kluster_is_noticed(KlusterTableChange change)
{
	HeapTuple tuple = SearchSysCache1(RELOID, ObjectIdGetDatum(change.relid));
	bool has_rules;

	if (!HeapTupleIsValid(tuple))
		return false;
	has_rules = ((Form_pg_class) GETSTRUCT(tuple))->relhasrules;
	ReleaseSysCache(tuple);
	return has_rules || has_trigger_for(change);
}

KlusterTableChange
kluster_caused_by(const KlusterForeignKeyEntry *key, CmdType command)
{
	char action = command == CMD_DELETE ? key->on_delete : key->on_update;

	if (action == FKCONSTR_ACTION_NOACTION || action == FKCONSTR_ACTION_RESTRICT)
		return (KlusterTableChange){key->relid, CMD_NOTHING};
	return (KlusterTableChange){key->relid, action == FKCONSTR_ACTION_CASCADE ? command : CMD_UPDATE};
}

static bool
overlap(const AttrNumber *columns, int count, const KlusterForeignKeyEntry *key)
{
	for (int i = 0; i < count; i++)
		for (int k = 0; k < key->count; k++)
			if (columns[i] == key->columns[k])
				return true;
	return false;
}

static bool
has_step(const List *steps, Oid constraint, CmdType cause)
{
	const ListCell *cell;

	foreach(cell, steps)
		if (((const Step *) lfirst(cell))->key->constraint == constraint &&
			((const Step *) lfirst(cell))->cause == cause)
			return true;
	return false;
}

/* `acting`: the key whose action makes the change; NULL for the statement. */
static List *
add_steps(List *steps, KlusterTableChange change, const KlusterForeignKeyEntry *acting)
{
	ListCell *cell;

	foreach(cell, kluster_foreign_keys_of(change.relid, 0))
	{
		const KlusterForeignKeyEntry *key = kluster_read_foreign_key_entry(lfirst_oid(cell));
		Step step = {key, change.command, kluster_caused_by(key, change.command).command, acting == NULL};

		if (key->referenced == change.relid && !kluster_is_inherited_entry(key) &&
			!has_step(steps, key->constraint, change.command) &&
			(acting == NULL || change.command == CMD_DELETE ||
			 overlap(key->referenced_columns, key->count, acting)))
			steps = lappend(steps, memcpy(palloc(sizeof(Step)), &step, sizeof(Step)));
	}
	return steps;
}

/* Then any update can fail, whichever columns it sets. */
static bool
has_unvalidated_check(Oid relid)
{
	Relation catalog = table_open(ConstraintRelationId, AccessShareLock);
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;
	bool has = false;

	ScanKeyInit(&key, Anum_pg_constraint_conrelid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(relid));
	scan = systable_beginscan(catalog, ConstraintRelidTypidNameIndexId, true, NULL, 1, &key);
	while (!has && HeapTupleIsValid(tuple = systable_getnext(scan)))
		has = !((Form_pg_constraint) GETSTRUCT(tuple))->convalidated &&
			  ((Form_pg_constraint) GETSTRUCT(tuple))->contype != CONSTRAINT_FOREIGN;
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return has;
}

/* Can the action of the first step change what the other one finds, with another outcome? */
static bool
interferes(const Step *action, const Step *other)
{
	if (action == other || action->key->relid != other->key->relid)
		return false;
	if (action->effect == CMD_DELETE)
		return other->effect == CMD_NOTHING;
	return overlap(action->key->columns, action->key->count, other->key);
}

static bool
is_action_observed(const Step *step, KlusterTableChange change, const List *steps)
{
	const ListCell *cell;

	foreach(cell, steps)
		if (interferes(step, lfirst(cell)))
			return true;
	/* MySQL fails to pass a new key on over two levels. */
	if (step->effect == CMD_UPDATE &&
		((step->cause == CMD_UPDATE && !step->is_first) || has_unvalidated_check(step->key->relid)))
		return true;
	return has_trigger_for(change) ||
		   kluster_is_noticed((KlusterTableChange){step->key->relid, step->effect});
}

bool
kluster_order_matters(KlusterTableChange change, List **seen)
{
	List *steps = add_steps(NIL, change, NULL);
	bool may_hold_later = false;
	bool only_no_action = true;
	ListCell *cell;

	for (int i = 0; i < list_length(steps); i++)
	{
		const Step *step = list_nth(steps, i);

		*seen = list_append_unique_oid(*seen, step->key->relid);
		if (step->effect != CMD_NOTHING)
			steps = add_steps(steps, (KlusterTableChange){step->key->relid, step->effect}, step->key);
	}
	foreach(cell, steps)
	{
		const Step *step = lfirst(cell);

		only_no_action &= (step->cause == CMD_DELETE ? step->key->on_delete : step->key->on_update) ==
						  FKCONSTR_ACTION_NOACTION;
		if (step->effect == CMD_NOTHING)
			may_hold_later |= step->key->deferrable || step->key->relid == change.relid;
		else if (is_action_observed(step, change, steps))
			return true;
	}
	/* With NO ACTION alone, a statement that the shard has refused too early is repeated (write/unchecked.h). */
	return may_hold_later && !only_no_action;
}
