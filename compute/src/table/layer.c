/*
 * layer.c: columns whose old rows keep their values in another place than new rows.
 */
#include "postgres.h"

#include "base/quote.h"
#include "table/layer.h"
#include "table/options.h"

bool
kluster_has_layer(Oid relid, AttrNumber number)
{
	return kluster_column_option(relid, number, KLUSTER_LAYERED) != NULL;
}

void
kluster_set_layer(Oid relid, AttrNumber number, bool has_layer)
{
	kluster_set_column_option(relid, number, KLUSTER_LAYERED, has_layer ? "true" : NULL);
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
