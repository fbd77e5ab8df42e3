/*
 * after_trigger.c: PostgreSQL's queue of AFTER triggers, for sharded tables.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/tupconvert.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_trigger.h"
#include "commands/trigger.h"
#include "executor/executor.h"
#include "pgstat.h"
#include "storage/lmgr.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"

#include "base/assertion.h"
#include "base/compat.h"
#include "constraints/after_trigger.h"
#include "constraints/deferred_key.h"
#include "constraints/deferred_trigger.h"
#include "constraints/whole_names.h"
#include "table/part.h"

/* How the names of PostgreSQL's triggers on a referenced table begin. */
#define NAME_OF_ACTIONS "RI_ConstraintTrigger_a_"

typedef struct Taken
{
	EState *estate;
	Oid table; /* whose trigger a part has got; InvalidOid: it is its own */
	bool is_deferrable;
	FmgrInfo function; /* looked up for the first call */
} Taken;

typedef struct Carrier
{
	Trigger trigger;
	TriggerDesc triggers;
	FmgrInfo function;
	void (*step)(void *);
	void *argument;
} Carrier;

static bool
is_after_row(const Trigger *trigger)
{
	return TRIGGER_FOR_ROW(trigger->tgtype) && TRIGGER_FOR_AFTER(trigger->tgtype);
}

/* PostgreSQL calls this or the next function in place of the trigger's own one. */
static Datum
call_function(PG_FUNCTION_ARGS)
{
	const TriggerData *data = castNode(TriggerData, fcinfo->context);
	Taken *taken = fcinfo->flinfo->fn_extra;
	PgStat_FunctionCallUsage usage;
	Datum result;

	if (!OidIsValid(taken->function.fn_oid))
		fmgr_info_cxt(data->tg_trigger->tgfoid, &taken->function, taken->estate->es_query_cxt);
	fcinfo->flinfo = &taken->function;
	pgstat_init_function_usage(fcinfo, &usage);
	result =
		OidIsValid(taken->table) ? kluster_call_for_table(fcinfo, taken->table) : FunctionCallInvoke(fcinfo);
	pgstat_end_function_usage(&usage, true);
	return result;
}

static Datum
fire(PG_FUNCTION_ARGS)
{
	TriggerData *data = castNode(TriggerData, fcinfo->context);
	const Taken *taken = fcinfo->flinfo->fn_extra;

	data->tg_trigtuple->t_tableOid = RelationGetRelid(data->tg_relation);
	if (data->tg_newtuple != NULL)
		data->tg_newtuple->t_tableOid = RelationGetRelid(data->tg_relation);
	kluster_enter_round(taken->estate);
	if (taken->is_deferrable && kluster_defers_trigger(data, taken->estate))
		return PointerGetDatum(NULL);
	return call_function(fcinfo);
}

/* Transition tables have the rows of the table that the statement names, and are read as those of the trigger's table. */
static void
require_same_layout(const ResultRelInfo *target, const Trigger *trigger, Oid whole)
{
	Relation named =
		(target->ri_RootResultRelInfo != NULL ? target->ri_RootResultRelInfo : target)->ri_RelationDesc;
	Relation shown =
		table_open(OidIsValid(whole) ? whole : RelationGetRelid(target->ri_RelationDesc), AccessShareLock);

	if (convert_tuples_by_name(RelationGetDescr(named), RelationGetDescr(shown)) != NULL)
		ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("row trigger \"%s\" cannot get the transition tables of \"%s\"",
							   trigger->tgname, RelationGetRelationName(named)),
						errdetail("Its columns have other positions than those of \"%s\".",
								  RelationGetRelationName(shown)),
						errhint("Change the rows through that table, or use a trigger for each statement.")));
	table_close(shown, NoLock);
}

static bool
may_fire(const ModifyTableState *state, const ResultRelInfo *target, int16 type)
{
	/* COPY has none. */
	const ModifyTable *plan = (ModifyTable *) state->ps.plan;

	switch (state->operation)
	{
		case CMD_INSERT:
			return TRIGGER_FOR_INSERT(type) ||
				   (TRIGGER_FOR_UPDATE(type) && plan != NULL && plan->onConflictAction == ONCONFLICT_UPDATE);
		case CMD_UPDATE:
			/* A move to another partition is a DELETE and an INSERT. */
			return TRIGGER_FOR_UPDATE(type) || target->ri_RootResultRelInfo != NULL;
		case CMD_DELETE:
			return TRIGGER_FOR_DELETE(type);
		default:
			return true;
	}
}

void
kluster_check_transition_layouts(const ModifyTableState *state, const ResultRelInfo *target)
{
	for (int i = 0; target->ri_TrigDesc != NULL && i < target->ri_TrigDesc->numtriggers; i++)
	{
		const Trigger *trigger = &target->ri_TrigDesc->triggers[i];

		if (trigger->tgisclone && (trigger->tgoldtable != NULL || trigger->tgnewtable != NULL) &&
			may_fire(state, target, trigger->tgtype))
			require_same_layout(target, trigger,
								kluster_table_of_part(RelationGetRelid(target->ri_RelationDesc)));
	}
}

static void
take(EState *estate, ResultRelInfo *target, int number, PGFunction instead)
{
	const Trigger *trigger = &target->ri_TrigDesc->triggers[number];
	Taken *taken = MemoryContextAlloc(estate->es_query_cxt, sizeof(Taken));

	*taken =
		(Taken){.estate = estate,
				.table = trigger->tgisclone ? kluster_table_of_part(RelationGetRelid(target->ri_RelationDesc))
											: InvalidOid,
				.is_deferrable = trigger->tgdeferrable};
	target->ri_TrigFunctions[number] = (FmgrInfo){.fn_addr = instead,
												  .fn_oid = trigger->tgfoid,
												  .fn_stats = TRACK_FUNC_ALL,
												  .fn_extra = taken};
}

void
kluster_take_before_triggers(EState *estate, ResultRelInfo *target)
{
	if (target->ri_TrigDesc == NULL ||
		!OidIsValid(kluster_table_of_part(RelationGetRelid(target->ri_RelationDesc))))
		return;
	for (int i = 0; i < target->ri_TrigDesc->numtriggers; i++)
	{
		Trigger *trigger = &target->ri_TrigDesc->triggers[i];

		if (!trigger->tgisclone || !TRIGGER_FOR_BEFORE(trigger->tgtype))
			continue;
		take(estate, target, i, call_function);

		/* PostgreSQL would not let a clone change the partition key. */
		trigger->tgisclone = false;
	}
}

void
kluster_take_after_triggers(EState *estate, ResultRelInfo *target)
{
	bool found = false;

	for (int i = 0; target->ri_TrigDesc != NULL && i < target->ri_TrigDesc->numtriggers; i++)
	{
		Trigger *trigger = &target->ri_TrigDesc->triggers[i];

		/* Those for the keys of temporary tables need the stored rows. */
		if (!is_after_row(trigger) || target->ri_TrigFunctions[i].fn_addr == fire ||
			(trigger->tgisinternal && target->ri_FdwRoutine == NULL))
			continue;
		found = true;
		take(estate, target, i, fire);
		trigger->tgdeferrable = trigger->tginitdeferred = false;
	}
	/* PostgreSQL fires the AFTER triggers of a child with a further copy of them. */
	if (found && target->ri_RootResultRelInfo != NULL)
		kluster_take_after_triggers(estate,
									ExecGetTriggerResultRel(estate, RelationGetRelid(target->ri_RelationDesc),
															NULL));
}

static bool
changes_foreign_table(const EState *estate)
{
	ListCell *cell;

	foreach(cell, estate->es_opened_result_relations)
	{
		Form_pg_class table = ((ResultRelInfo *) lfirst(cell))->ri_RelationDesc->rd_rel;

		if (table->relkind == RELKIND_FOREIGN_TABLE ||
			(table->relkind == RELKIND_PARTITIONED_TABLE && table->relpersistence != RELPERSISTENCE_TEMP))
			return true;
	}
	return false;
}

/* PostgreSQL's own deferred triggers run first. Those of an action are fired by another statement, which has not taken them. */
void
kluster_take_local_triggers(EState *estate)
{
	ListCell *cell;

	if (!(kluster_may_have_put_off() || changes_foreign_table(estate)) ||
		(estate->es_top_eflags & EXEC_FLAG_SKIP_TRIGGERS) != 0)
		return;
	foreach(cell, estate->es_opened_result_relations)
		if (((ResultRelInfo *) lfirst(cell))->ri_RelationDesc->rd_rel->relkind == RELKIND_RELATION)
			kluster_take_after_triggers(estate, lfirst(cell));
}

TriggerDesc *
kluster_take_early_triggers(ResultRelInfo *target)
{
	TriggerDesc *all = target->ri_TrigDesc;
	TriggerDesc *early = NULL;

	for (int i = 0; all != NULL && i < all->numtriggers; i++)
	{
		if (!is_after_row(&all->triggers[i]) || strcmp(all->triggers[i].tgname, NAME_OF_ACTIONS) > 0)
			continue;
		if (early == NULL)
			early = CopyTriggerDesc(all);
		early->numtriggers = i + 1;
		all->triggers[i].tgenabled = TRIGGER_DISABLED;
	}
	return early;
}

void
kluster_queue_early_triggers(TriggerDesc *early, ModifyTableState *owner, ResultRelInfo *target,
							 HeapTuple before, TupleTableSlot *after)
{
	TriggerDesc *all = target->ri_TrigDesc;
	EState *estate = owner->ps.state;
	TransitionCaptureState *capture = owner->operation == CMD_INSERT && before != NULL
										  ? owner->mt_oc_transition_capture
										  : owner->mt_transition_capture;

	TransitionCaptureState only_tables;

	if (early == NULL)
		return;
	/* The triggers of a part get the transition tables, which have their rows from write/transition.h. */
	if (capture != NULL && target->ri_RelationDesc->rd_rel->relispartition)
	{
		only_tables = *capture;
		only_tables.tcs_insert_new_table = only_tables.tcs_delete_old_table = false;
		only_tables.tcs_update_old_table = only_tables.tcs_update_new_table = false;
		capture = &only_tables;
	}
	target->ri_TrigDesc = early;
	if (before == NULL)
		ExecARInsertTriggers(estate, target, after, NIL, capture);
	else if (after == NULL)
		ExecARDeleteTriggers(estate, target, NULL, before, capture, false);
	else
		ExecARUpdateTriggers(estate, target, NULL, NULL, NULL, before, after, NIL, capture, false);
	target->ri_TrigDesc = all;
}

static Datum
carry(PG_FUNCTION_ARGS)
{
	const Carrier *carrier = fcinfo->flinfo->fn_extra;

	carrier->step(carrier->argument);
	return PointerGetDatum(NULL);
}

/*
 * An event needs a table, by which PostgreSQL finds the trigger again. A catalog has no triggers of its own, and is not read for this.
 * Events for TRUNCATE have no rows, and do not replace each other.
 */
ResultRelInfo *
kluster_make_carrier(EState *estate, void (*step)(void *), void *argument)
{
	Carrier *carrier = MemoryContextAlloc(estate->es_query_cxt, sizeof(Carrier));
	ResultRelInfo *target;

	LockRelationOid(ConstraintRelationId, AccessShareLock);
	target = ExecGetTriggerResultRel(estate, ConstraintRelationId, NULL);
	UnlockRelationOid(ConstraintRelationId, AccessShareLock);
	KLUSTER_ASSERT(target->ri_TrigDesc == NULL);
	*carrier = (Carrier){
		.trigger = {.tgfoid = F_RI_FKEY_CASCADE_DEL,
					.tgtype = TRIGGER_TYPE_AFTER | TRIGGER_TYPE_TRUNCATE,
					.tgenabled = TRIGGER_FIRES_ALWAYS},
		.triggers = {.triggers = &carrier->trigger, .numtriggers = 1, .trig_truncate_after_statement = true},
		.function = {.fn_addr = carry,
					 .fn_oid = F_RI_FKEY_CASCADE_DEL,
					 .fn_stats = TRACK_FUNC_ALL,
					 .fn_extra = carrier},
		.step = step,
		.argument = argument,
	};
	target->ri_TrigDesc = &carrier->triggers;
	target->ri_TrigFunctions = &carrier->function;
	return target;
}
