/*
 * index_enum.c: outdates indexes whose enumeration has got new sort order numbers.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/namespace.h"
#include "catalog/pg_enum.h"
#include "catalog/pg_index.h"
#include "nodes/makefuncs.h"
#include "parser/parse_type.h"
#include "utils/catcache.h"
#include "utils/syscache.h"

#include "definitions/indexes/index_enum.h"
#include "index/index_column.h"

List *
kluster_enum_numbers(const AlterEnumStmt *statement)
{
	Oid type = typenameTypeId(NULL, makeTypeNameFromNameList(statement->typeName));
	CatCList *values = SearchSysCacheList1(ENUMTYPOIDNAME, ObjectIdGetDatum(type));
	List *numbers = NIL;

	for (int i = 0; i < values->n_members; i++)
		numbers = lappend(numbers, heap_copytuple(&values->members[i]->tuple));
	ReleaseCatCacheList(values);
	return numbers;
}

static bool
has_changed(HeapTuple before)
{
	Form_pg_enum former = (Form_pg_enum) GETSTRUCT(before);
	HeapTuple now = SearchSysCache1(ENUMOID, ObjectIdGetDatum(former->oid));
	bool changed = ((Form_pg_enum) GETSTRUCT(now))->enumsortorder != former->enumsortorder;

	ReleaseSysCache(now);
	return changed;
}

static List *
all_indexes(void)
{
	Relation catalog = table_open(IndexRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	List *indexes = NIL;
	HeapTuple tuple;

	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
		indexes = lappend_oid(indexes, ((Form_pg_index) GETSTRUCT(tuple))->indexrelid);
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return indexes;
}

/* This is so rare that it does not ask which enumeration an index has. */
void
kluster_outdate_if_renumbered(const List *numbers)
{
	bool is_renumbered = false;
	const ListCell *cell;

	foreach(cell, numbers)
		is_renumbered = is_renumbered || has_changed(lfirst(cell));
	foreach(cell, is_renumbered ? all_indexes() : NIL)
		kluster_replace_in_versions(lfirst_oid(cell), KLUSTER_ENUM_VERSION, "renumbered");
}
