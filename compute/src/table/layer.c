/*
 * layer.c: columns whose old rows keep their values in another place than new rows.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/indexing.h"
#include "catalog/pg_attribute.h"
#include "catalog/pg_type.h"
#include "commands/defrem.h"
#include "foreign/foreign.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/quote.h"
#include "table/layer.h"
#include "table/options.h"

bool
kluster_has_layer(Oid relid, AttrNumber number)
{
	ListCell *cell;

	foreach(cell, GetForeignColumnOptions(relid, number))
		if (strcmp(lfirst_node(DefElem, cell)->defname, KLUSTER_LAYERED) == 0)
			return true;
	return false;
}

static ArrayBuildState *
add_option(ArrayBuildState *options, const char *name, const char *value)
{
	return accumArrayResult(options, CStringGetTextDatum(psprintf("%s=%s", name, value)), false, TEXTOID,
							CurrentMemoryContext);
}

void
kluster_set_layer(Oid relid, AttrNumber number, bool has_layer)
{
	Relation catalog = table_open(AttributeRelationId, RowExclusiveLock);
	HeapTuple tuple = SearchSysCacheCopyAttNum(relid, number);
	ArrayBuildState *options = has_layer ? add_option(NULL, KLUSTER_LAYERED, "true") : NULL;
	int column = Anum_pg_attribute_attfdwoptions;
	Datum value;
	bool is_null;
	ListCell *cell;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for attribute %d of relation %u", number, relid);
	foreach(cell, GetForeignColumnOptions(relid, number))
		if (strcmp(lfirst_node(DefElem, cell)->defname, KLUSTER_LAYERED) != 0)
			options = add_option(options, lfirst_node(DefElem, cell)->defname, defGetString(lfirst(cell)));
	is_null = options == NULL;
	value = is_null ? (Datum) 0 : makeArrayResult(options, CurrentMemoryContext);
	tuple = heap_modify_tuple_by_cols(tuple, RelationGetDescr(catalog), 1, &column, &value, &is_null);
	CatalogTupleUpdate(catalog, &tuple->t_self, tuple);
	table_close(catalog, RowExclusiveLock);
	CommandCounterIncrement();
}

char *
kluster_layer_part(AttrNumber number, const char *part)
{
	return psprintf(KLUSTER_LAYER_PREFIX "%s_%d", part, number);
}

char *
kluster_written_name(Oid relid, AttrNumber number)
{
	return kluster_has_layer(relid, number) ? kluster_layer_part(number, "new")
											: kluster_column_name(relid, number);
}

void
kluster_end_assignment(StringInfo out, const char *written)
{
	static const char beginning[] = KLUSTER_LAYER_PREFIX "new_";

	if (strncmp(written, beginning, strlen(beginning)) != 0)
		return;
	appendStringInfoString(out, ", ");
	kluster_append_identifier(out, kluster_layer_part((AttrNumber) atoi(written + strlen(beginning)), "set"));
	appendStringInfoString(out, " = 1");
}
