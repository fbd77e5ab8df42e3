/*
 * object_trigger.c: unlinks the large object to which a changed or deleted row has referred.
 */
#include "postgres.h"

#include "commands/trigger.h"
#include "executor/executor.h"
#include "executor/spi.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"

#include "large_objects/object_trigger.h"
#include "read/own_changes.h"
#include "table/part.h"

static Oid
object_in(const TriggerData *trigger, HeapTuple row)
{
	TupleDesc columns = RelationGetDescr(trigger->tg_relation);
	int column = SPI_fnumber(columns, trigger->tg_trigger->tgargs[0]);
	char *value;

	if (column <= 0)
		elog(ERROR, "%s: column \"%s\" does not exist", trigger->tg_trigger->tgname,
			 trigger->tg_trigger->tgargs[0]);
	value = SPI_getvalue(row, columns, column);
	return value == NULL ? InvalidOid : atooid(value);
}

/* An UPDATE that moves a row between generated partitions fires the triggers for DELETE. */
static bool
is_only_moved(const TriggerData *trigger)
{
	EState *statement = kluster_changing_statement();
	ListCell *cell;

	if (statement == NULL || !TRIGGER_FIRED_BY_DELETE(trigger->tg_event) ||
		!OidIsValid(kluster_table_of_part(RelationGetRelid(trigger->tg_relation))))
		return false;
	foreach(cell, statement->es_opened_result_relations)
	{
		ResultRelInfo *table = lfirst(cell);

		for (int i = 0; table->ri_TrigDesc != NULL && i < table->ri_TrigDesc->numtriggers; i++)
			if (&table->ri_TrigDesc->triggers[i] == trigger->tg_trigger)
				return !bms_is_empty(ExecGetUpdatedCols(table, statement));
	}
	return false;
}

Datum
kluster_object_trigger(PG_FUNCTION_ARGS)
{
	const TriggerData *trigger = (TriggerData *) fcinfo->context;
	bool updates;
	Oid former;

	if (!CALLED_AS_TRIGGER(fcinfo) || !TRIGGER_FIRED_FOR_ROW(trigger->tg_event) ||
		trigger->tg_trigger->tgnargs < 1)
		elog(ERROR, "lo_manage must be a trigger for each row, with the name of a column");
	updates = TRIGGER_FIRED_BY_UPDATE(trigger->tg_event);
	former = object_in(trigger, trigger->tg_trigtuple);
	if (OidIsValid(former) && !is_only_moved(trigger) &&
		(updates ? former != object_in(trigger, trigger->tg_newtuple)
				 : TRIGGER_FIRED_BY_DELETE(trigger->tg_event)))
		(void) OidFunctionCall1(F_LO_UNLINK, ObjectIdGetDatum(former));
	return PointerGetDatum(updates ? trigger->tg_newtuple : trigger->tg_trigtuple);
}
