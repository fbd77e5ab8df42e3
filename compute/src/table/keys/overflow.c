/*
 * overflow.c: values that are too long for the MySQL column of a key.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_attribute.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/quote.h"
#include "table/keys/overflow.h"
#include "table/layer.h"
#include "table/options.h"
#include "table/table_shape.h"

int
kluster_longest_value(Oid relid, AttrNumber number)
{
	const char *option = kluster_column_option(relid, number, KLUSTER_OVERFLOW);

	return option == NULL ? 0 : atoi(option);
}

bool
kluster_any_overflows(Oid relid, const AttrNumber *columns, int count)
{
	for (int i = 0; i < count; i++)
		if (kluster_longest_value(relid, columns[i]) > 0)
			return true;
	return false;
}

char *
kluster_overflow_part(AttrNumber number)
{
	return kluster_layer_part(number, "long");
}

char *
kluster_overflow_name(Oid relid, AttrNumber number)
{
	char *name = kluster_column_option(relid, number, KLUSTER_OVERFLOW_COLUMN);

	return name == NULL || kluster_is_managed(relid) ? kluster_overflow_part(number) : name;
}

KlusterCodec *
kluster_column_codec(Oid relid, AttrNumber number)
{
	KlusterCodec *codec;
	Oid type;
	int32 modifier;
	Oid collation;

	get_atttypetypmodcoll(relid, number, &type, &modifier, &collation);
	codec = kluster_codec(type, modifier);
	if (kluster_is_string(codec->mapped.form))
		codec->longest = kluster_longest_value(relid, number);
	else if (codec->mapped.form != KLUSTER_INTEGER)
		codec->lacks_room = kluster_lacks_room(relid, number);
	return codec;
}

static void
append_name(StringInfo out, const char *alias, const char *name)
{
	if (alias != NULL)
		appendStringInfo(out, "%s.", alias);
	kluster_append_identifier(out, name);
}

void
kluster_append_whole_column(StringInfo out, Oid relid, AttrNumber number, const char *alias)
{
	StringInfoData column;
	StringInfoData overflow;

	if (kluster_longest_value(relid, number) == 0)
	{
		append_name(out, alias, kluster_column_name(relid, number));
		return;
	}
	initStringInfo(&column);
	initStringInfo(&overflow);
	append_name(&column, alias, kluster_column_name(relid, number));
	append_name(&overflow, alias, kluster_overflow_name(relid, number));
	appendStringInfoString(out, kluster_whole_text(column.data, overflow.data));
}

List *
kluster_overflow_options(void)
{
	Relation catalog = table_open(AttributeRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	List *lengths = NIL;
	List *options = NIL;
	HeapTuple tuple;
	ListCell *cell;

	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		Form_pg_attribute column = (Form_pg_attribute) GETSTRUCT(tuple);

		if (!heap_attisnull(tuple, Anum_pg_attribute_attfdwoptions, RelationGetDescr(catalog)) &&
			kluster_is_managed(column->attrelid))
			lengths =
				list_append_unique_int(lengths, kluster_longest_value(column->attrelid, column->attnum));
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	foreach(cell, lengths)
		options = lappend(options, psprintf(KLUSTER_OVERFLOW "=%d", lfirst_int(cell)));
	return options;
}
