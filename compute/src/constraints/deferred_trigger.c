/*
 * deferred_trigger.c: constraint triggers that are DEFERRABLE.
 */
#include "postgres.h"

#include "access/heaptoast.h"
#include "access/table.h"
#include "catalog/namespace.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_trigger.h"
#include "commands/trigger.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "base/compat.h"
#include "constraints/deferred_key.h"
#include "constraints/deferred_trigger.h"
#include "constraints/whole_names.h"
#include "table/part.h"

/* A call of a trigger that waits for the commit. */
typedef struct Firing
{
	KlusterKeyCheck check;
	Oid trigger;
	TriggerEvent event;
	Oid role;
	int column_count;
	Oid *types;		  /* of the columns at that time */
	HeapTuple row;	  /* for an UPDATE the former row */
	HeapTuple update; /* the new row of an UPDATE; otherwise NULL */
	Bitmapset *updated_columns;
} Firing;

/* The trigger as the catalogs have it; NULL if it was dropped. */
static Trigger *
find_trigger(const TriggerDesc *triggers, Oid id)
{
	for (int i = 0; triggers != NULL && i < triggers->numtriggers; i++)
		if (triggers->triggers[i].tgoid == id)
			return &triggers->triggers[i];
	return NULL;
}

static void
call(TriggerData *data)
{
	LOCAL_FCINFO(arguments, 0);
	Oid table =
		data->tg_trigger->tgisclone ? kluster_table_of_part(RelationGetRelid(data->tg_relation)) : InvalidOid;
	FmgrInfo function;

	fmgr_info(data->tg_trigger->tgfoid, &function);
	InitFunctionCallInfoData(*arguments, &function, 0, InvalidOid, (Node *) data, NULL);
	(void) (OidIsValid(table) ? kluster_call_for_table(arguments, table) : FunctionCallInvoke(arguments));
}

static Datum
call_instead(PG_FUNCTION_ARGS)
{
	call(fcinfo->flinfo->fn_extra);
	return PointerGetDatum(NULL);
}

/* Only PostgreSQL can raise pg_trigger_depth(). So it fires a trigger of the simplest kind, which makes the call. */
static void
call_as_trigger(TriggerData *data)
{
	Trigger carrier = {.tgfoid = data->tg_trigger->tgfoid,
					   .tgtype = TRIGGER_TYPE_BEFORE | TRIGGER_TYPE_TRUNCATE,
					   .tgenabled = TRIGGER_FIRES_ALWAYS};
	TriggerDesc triggers = {.triggers = &carrier, .numtriggers = 1, .trig_truncate_before_statement = true};
	FmgrInfo function = {.fn_addr = call_instead,
						 .fn_oid = carrier.tgfoid,
						 .fn_stats = TRACK_FUNC_ALL,
						 .fn_extra = data};
	ResultRelInfo target = {.type = T_ResultRelInfo,
							.ri_RelationDesc = data->tg_relation,
							.ri_TrigDesc = &triggers,
							.ri_TrigFunctions = &function};
	EState *estate = CreateExecutorState();

	ExecBSTruncateTriggers(estate, &target);
	FreeExecutorState(estate);
}

/* The kept rows cannot be read with other columns. PostgreSQL refuses such an ALTER TABLE too. */
static void
require_same_columns(const Firing *firing, Relation relation)
{
	bool same = RelationGetDescr(relation)->natts == firing->column_count;

	for (int i = 0; same && i < firing->column_count; i++)
		same = TupleDescAttr(RelationGetDescr(relation), i)->atttypid == firing->types[i];
	if (!same)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_IN_USE),
						errmsg("cannot ALTER TABLE \"%s\" because it has pending trigger events",
							   RelationGetRelationName(relation)),
						errhint("Run SET CONSTRAINTS ALL IMMEDIATE before the ALTER TABLE.")));
}

/* NULL for no row. The descriptor is copied, so that the slot needs no release. */
static TupleTableSlot *
slot_with(Relation relation, HeapTuple row)
{
	if (row == NULL)
		return NULL;
	return ExecStoreHeapTuple(row,
							  MakeSingleTupleTableSlot(CreateTupleDescCopy(RelationGetDescr(relation)),
													   &TTSOpsHeapTuple),
							  false);
}

/* An error restores the role and the snapshot with the end of the (sub)transaction. */
static void
call_later(const Firing *firing, Relation relation, Trigger *trigger)
{
	TriggerData data = {
		.type = T_TriggerData,
		.tg_event = firing->event,
		.tg_relation = relation,
		.tg_trigtuple = firing->row,
		.tg_newtuple = firing->update,
		.tg_trigger = trigger,
		.tg_trigslot = slot_with(relation, firing->row),
		.tg_newslot = slot_with(relation, firing->update),
		.tg_updatedcols = firing->updated_columns,
	};
	Oid user;
	int context;

	require_same_columns(firing, relation);
	GetUserIdAndSecContext(&user, &context);
	if (KLUSTER_TRIGGER_KEEPS_ROLE && user != firing->role)
		SetUserIdAndSecContext(firing->role, context | SECURITY_LOCAL_USERID_CHANGE);
	PushActiveSnapshot(GetTransactionSnapshot());
	call_as_trigger(&data);
	PopActiveSnapshot();
	SetUserIdAndSecContext(user, context);
}

static void
fire(const KlusterKeyCheck *check)
{
	const Firing *firing = (const Firing *) check;
	MemoryContext scratch =
		AllocSetContextCreate(CurrentMemoryContext, "kluster trigger", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(scratch);
	Relation relation = table_open(firing->check.changed, AccessShareLock);
	Trigger *trigger;

	/* Copied, because the table's own description can be replaced while the trigger runs. */
	trigger = find_trigger(CopyTriggerDesc(relation->trigdesc), firing->trigger);
	if (trigger != NULL)
		call_later(firing, relation, trigger);
	table_close(relation, NoLock);
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(scratch);
}

static void
put_off(const TriggerData *data, const EState *estate)
{
	TupleDesc columns = RelationGetDescr(data->tg_relation);
	MemoryContext caller;
	Firing *firing;

	/* At the commit the trigger would run without the restrictions, possibly as a superuser. */
	if (InSecurityRestrictedOperation())
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
						errmsg("cannot fire deferred trigger within security-restricted operation")));
	caller = MemoryContextSwitchTo(TopTransactionContext);
	firing = palloc0(sizeof(Firing));
	firing->check.constraint = data->tg_trigger->tgconstraint;
	firing->check.is_trigger = true;
	firing->check.run = fire;
	firing->check.changed = RelationGetRelid(data->tg_relation);
	firing->trigger = data->tg_trigger->tgoid;
	firing->event = data->tg_event;
	firing->role = GetUserId();
	firing->column_count = columns->natts;
	firing->types = palloc(sizeof(Oid) * (columns->natts + 1));
	for (int i = 0; i < columns->natts; i++)
		firing->types[i] = TupleDescAttr(columns, i)->atttypid;
	/* Flattened, because values from temporary tables can be stored outside of the row. */
	firing->row = toast_flatten_tuple(data->tg_trigtuple, columns);
	firing->update = data->tg_newtuple == NULL ? NULL : toast_flatten_tuple(data->tg_newtuple, columns);
	firing->updated_columns = bms_copy(data->tg_updatedcols);
	kluster_put_off(&firing->check, estate);
	MemoryContextSwitchTo(caller);
}

bool
kluster_defers_trigger(const TriggerData *data, const EState *estate)
{
	const Trigger *defined = find_trigger(data->tg_relation->trigdesc, data->tg_trigger->tgoid);

	if (defined == NULL || !kluster_is_deferred_now(defined->tgconstraint, defined->tginitdeferred))
		return false;
	put_off(data, estate);
	return true;
}

/* A trigger that the extension has taken is not deferrable in the statement's copy. */
static void
refuse_overtaking(Relation table, const TriggerDesc *triggers)
{
	for (int i = 0;
		 table->rd_rel->relkind == RELKIND_RELATION && triggers != NULL && i < triggers->numtriggers; i++)
	{
		const Trigger *trigger = &triggers->triggers[i];

		if (trigger->tgdeferrable && !trigger->tgisinternal && trigger->tgenabled != TRIGGER_DISABLED &&
			kluster_is_deferred_now(trigger->tgconstraint, trigger->tginitdeferred) &&
			kluster_has_pending_trigger(InvalidOid))
			ereport(
				ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg(
					 "this statement cannot defer trigger \"%s\" of table \"%s\" while other deferred triggers are pending",
					 trigger->tgname, RelationGetRelationName(table)),
				 errdetail("It would run before them."),
				 errhint("Run SET CONSTRAINTS ALL IMMEDIATE before the statement.")));
	}
}

void
kluster_keep_trigger_order(const EState *estate)
{
	const List *targets[] = {estate->es_opened_result_relations, estate->es_tuple_routing_result_relations};
	const ListCell *cell;

	for (size_t i = 0; i < lengthof(targets); i++)
		foreach(cell, targets[i])
			refuse_overtaking(((ResultRelInfo *) lfirst(cell))->ri_RelationDesc,
							  ((ResultRelInfo *) lfirst(cell))->ri_TrigDesc);
}

void
kluster_keep_trigger_order_of_copy(const CopyStmt *copy)
{
	Oid relid = copy->is_from && kluster_may_have_put_off()
					? RangeVarGetRelid(copy->relation, RowExclusiveLock, true)
					: InvalidOid;
	ListCell *cell;

	if (!OidIsValid(relid) || get_rel_persistence(relid) != RELPERSISTENCE_TEMP)
		return;
	foreach(cell, find_all_inheritors(relid, AccessShareLock, NULL))
	{
		Relation table = table_open(lfirst_oid(cell), NoLock);

		refuse_overtaking(table, table->trigdesc);
		table_close(table, NoLock);
	}
}
