/*
 * virtual_key.c: tells virtual sort keys from stored index columns.
 */
#include "postgres.h"

#include "access/table.h"

#include "index/virtual_key.h"

#define LOST_VERSION KLUSTER_VIRTUAL_VERSION " lost"

bool
kluster_is_virtual_key(const KlusterIndexColumn *column)
{
	return strcmp(column->version, KLUSTER_VIRTUAL_VERSION) == 0 ||
		   strcmp(column->version, LOST_VERSION) == 0;
}

List *
kluster_without_virtual(const List *columns)
{
	List *found = NIL;
	const ListCell *cell;

	foreach(cell, columns)
		if (!kluster_is_virtual_key(lfirst(cell)))
			found = lappend(found, lfirst(cell));
	return found;
}

List *
kluster_virtual_keys(const List *columns)
{
	List *found = NIL;
	const ListCell *cell;

	foreach(cell, columns)
		if (strcmp(((const KlusterIndexColumn *) lfirst(cell))->version, KLUSTER_VIRTUAL_VERSION) == 0)
			found = lappend(found, lfirst(cell));
	return found;
}

bool
kluster_lose_virtual_keys(Oid relid, AttrNumber number)
{
	Relation table = table_open(relid, NoLock);
	List *columns = kluster_virtual_keys(kluster_index_columns_on(table, bms_make_singleton(number)));
	ListCell *cell;

	table_close(table, NoLock);
	foreach(cell, columns)
		kluster_replace_in_versions(((const KlusterIndexColumn *) lfirst(cell))->index,
									KLUSTER_VIRTUAL_VERSION, LOST_VERSION);
	return columns != NIL;
}
