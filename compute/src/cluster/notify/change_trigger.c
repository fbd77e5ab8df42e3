/*
 * change_trigger.c: notifies of a changed row, with its primary key.
 */
#include "postgres.h"

#include "catalog/pg_constraint.h"
#include "commands/trigger.h"
#include "executor/spi.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "cluster/notify/change_trigger.h"
#include "cluster/notify/notify.h"

static void
require_use(bool holds, const char *use)
{
	if (!holds)
		ereport(ERROR, (errcode(ERRCODE_E_R_I_E_TRIGGER_PROTOCOL_VIOLATED),
						errmsg("triggered_change_notification needs %s", use)));
}

static Form_pg_index
primary_key_of(Relation table)
{
	Oid constraint = InvalidOid;
	HeapTuple index;

	(void) get_primary_key_attnos(RelationGetRelid(table), true, &constraint);
	index = SearchSysCacheCopy1(INDEXRELID, ObjectIdGetDatum(get_constraint_index(constraint)));
	require_use(HeapTupleIsValid(index), "a table with a primary key");
	return (Form_pg_index) GETSTRUCT(index);
}

static char *
quoted(const char *text, char quote)
{
	StringInfoData out;

	initStringInfo(&out);
	for (const char *next; (next = strchr(text, quote)) != NULL; text = next + 1)
		appendStringInfo(&out, "%.*s%c", (int) (next + 1 - text), text, quote);
	return psprintf("%c%s%s%c", quote, out.data, text, quote);
}

Datum
kluster_change_trigger(PG_FUNCTION_ARGS)
{
	const TriggerData *call = (TriggerData *) fcinfo->context;
	TupleDesc columns;
	Form_pg_index key;
	char *payload;

	require_use(CALLED_AS_TRIGGER(fcinfo) && TRIGGER_FIRED_AFTER(call->tg_event) &&
					TRIGGER_FIRED_FOR_ROW(call->tg_event) && call->tg_trigger->tgnargs <= 1,
				"an AFTER trigger for each row, with at most the name of a channel");
	columns = RelationGetDescr(call->tg_relation);
	key = primary_key_of(call->tg_relation);
	payload = psprintf("%s,%c", quoted(RelationGetRelationName(call->tg_relation), '"'),
					   TRIGGER_FIRED_BY_INSERT(call->tg_event)	 ? 'I'
					   : TRIGGER_FIRED_BY_UPDATE(call->tg_event) ? 'U'
																 : 'D');
	for (int i = 0; i < key->indnkeyatts; i++)
		payload = psprintf("%s,%s=%s", payload, quoted(SPI_fname(columns, key->indkey.values[i]), '"'),
						   quoted(SPI_getvalue(call->tg_trigtuple, columns, key->indkey.values[i]), '\''));
	kluster_notify(call->tg_trigger->tgnargs == 0 ? "tcn" : call->tg_trigger->tgargs[0], payload);
	return PointerGetDatum(NULL);
}
