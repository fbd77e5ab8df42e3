/*
 * key_text.c: tables, columns and values in the statements that check keys.
 */
#include "postgres.h"

#include "utils/lsyscache.h"

#include "base/quote.h"
#include "read/deparse.h"
#include "table/options.h"
#include "constraints/key_text.h"

KlusterKeySide
kluster_key_side(Oid relid, const AttrNumber *columns, int count)
{
	KlusterKeySide side = {.label = get_rel_name(relid)};
	StringInfoData text;

	initStringInfo(&text);
	kluster_append_table(&text, kluster_table(relid));
	side.table = text.data;
	initStringInfo(&text);
	for (int i = 0; i < count; i++)
	{
		if (i > 0)
			appendStringInfoChar(&text, ',');
		kluster_append_identifier(&text, kluster_column_name(relid, columns[i]));
	}
	side.columns = text.data;
	return side;
}
