/*
 * column_layout.c: reads and writes the layouts of columns in the catalogs.
 */
#include "postgres.h"

#include "access/relation.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "base/assertion.h"
#include "table/layout/column_layout.h"
#include "table/options.h"
#include "table/table_shape.h"
#include "types/special_value.h"

int
kluster_column_layout(Oid relid, AttrNumber number)
{
	const char *option = kluster_column_option(relid, number, KLUSTER_LAYOUT);

	return option == NULL ? 0 : atoi(option);
}

void
kluster_set_column_layout(Oid relid, AttrNumber number, int layout)
{
	KLUSTER_ASSERT(layout >= 0 && layout < KLUSTER_LAYOUTS);
	if (layout != kluster_column_layout(relid, number))
		kluster_set_column_option(relid, number, KLUSTER_LAYOUT, layout == 0 ? NULL : psprintf("%d", layout));
}

bool
kluster_lacks_room(Oid relid, AttrNumber number)
{
	KlusterType mapped;
	Oid type;
	int32 modifier;
	Oid collation;

	if ((kluster_column_layout(relid, number) & KLUSTER_WITH_ROOM) != 0)
		return false;
	get_atttypetypmodcoll(relid, number, &type, &modifier, &collation);
	return kluster_type_of(type, modifier, &mapped) &&
		   (mapped.form == KLUSTER_FLOAT ? !kluster_is_managed(relid)
										 : kluster_type_with_room(&mapped) != NULL);
}

static List *
columns_of(Oid relid)
{
	Relation relation = relation_open(relid, AccessShareLock);
	List *numbers = NIL;

	for (int i = 0; i < RelationGetNumberOfAttributes(relation); i++)
		if (!TupleDescAttr(RelationGetDescr(relation), i)->attisdropped)
			numbers = lappend_int(numbers, i + 1);
	relation_close(relation, AccessShareLock);
	return numbers;
}

/* A letter for each run of equal layouts, and its length if that is more than 1. */
char *
kluster_layout_text(Oid relid)
{
	StringInfo text = makeStringInfo();
	List *numbers = columns_of(relid);

	for (int start = 0, end; start < list_length(numbers); start = end)
	{
		int layout = kluster_column_layout(relid, (AttrNumber) list_nth_int(numbers, start));

		for (end = start + 1; end < list_length(numbers); end++)
			if (kluster_column_layout(relid, (AttrNumber) list_nth_int(numbers, end)) != layout)
				break;
		appendStringInfoChar(text, (char) ('a' + layout));
		if (end - start > 1)
			appendStringInfo(text, "%d", end - start);
	}
	return text->data;
}

void
kluster_set_layouts(Oid relid, const char *text)
{
	List *numbers = columns_of(relid);
	List *layouts = NIL;
	char *end;

	for (const char *at = text; *at != '\0'; at = end)
	{
		long count = strtol(at + 1, &end, 10);

		for (int i = 0; i < Max(count, 1); i++)
			layouts = lappend_int(layouts, *at - 'a');
	}
	if (list_length(layouts) != list_length(numbers))
		elog(ERROR, "layout \"%s\" is not for the columns of table \"%s\"", text, get_rel_name(relid));
	for (int i = 0; i < list_length(numbers); i++)
		kluster_set_column_layout(relid, (AttrNumber) list_nth_int(numbers, i), list_nth_int(layouts, i));
}
