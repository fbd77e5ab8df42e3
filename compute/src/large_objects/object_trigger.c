/*
 * object_trigger.c: unlinks the large object to which a changed or deleted row has referred.
 */
#include "postgres.h"

#include "commands/trigger.h"
#include "executor/spi.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"

#include "large_objects/object_trigger.h"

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
	if (OidIsValid(former) && (updates ? former != object_in(trigger, trigger->tg_newtuple)
									   : TRIGGER_FIRED_BY_DELETE(trigger->tg_event)))
		(void) OidFunctionCall1(F_LO_UNLINK, ObjectIdGetDatum(former));
	return PointerGetDatum(updates ? trigger->tg_newtuple : trigger->tg_trigtuple);
}
