/*
 * object_trigger.c: unlinks the large object to which a changed or deleted row has referred.
 */
#include "postgres.h"

#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "commands/trigger.h"
#include "executor/spi.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "large_objects/object_trigger.h"
#include "table/part.h"

bool
kluster_is_object_trigger(Oid function)
{
	HeapTuple row = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	bool is_it;

	if (!HeapTupleIsValid(row))
		return false;
	is_it = ((Form_pg_proc) GETSTRUCT(row))->prolang == ClanguageId &&
			strcmp(NameStr(((Form_pg_proc) GETSTRUCT(row))->proname), "lo_manage") == 0;
	ReleaseSysCache(row);
	return is_it;
}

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

/* A row that moves between generated partitions fires the trigger for its UPDATE, and then for a DELETE. */
static bool
is_only_moved(FmgrInfo *function, const TriggerData *trigger, Oid object)
{
	Oid *updated = function->fn_extra;

	if (updated == NULL)
		function->fn_extra = updated = MemoryContextAllocZero(function->fn_mcxt, sizeof(Oid));
	if (TRIGGER_FIRED_BY_UPDATE(trigger->tg_event))
		*updated = object;
	return TRIGGER_FIRED_BY_DELETE(trigger->tg_event) && *updated == object &&
		   OidIsValid(kluster_table_of_part(RelationGetRelid(trigger->tg_relation)));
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
	if (OidIsValid(former) && !is_only_moved(fcinfo->flinfo, trigger, former) &&
		(updates ? former != object_in(trigger, trigger->tg_newtuple)
				 : TRIGGER_FIRED_BY_DELETE(trigger->tg_event)))
		(void) OidFunctionCall1(F_LO_UNLINK, ObjectIdGetDatum(former));
	return PointerGetDatum(updates ? trigger->tg_newtuple : trigger->tg_trigtuple);
}
