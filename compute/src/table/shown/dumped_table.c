/*
 * dumped_table.c: a dump has a distributed table as one ordinary table.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/pg_am.h"
#include "catalog/pg_partitioned_table.h"
#include "commands/defrem.h"
#include "nodes/parsenodes.h"
#include "parser/parse_func.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "table/dump.h"
#include "table/part.h"
#include "table/shown/dumped_table.h"

static const oidvector *
vector_of(HeapTuple key, AttrNumber column)
{
	bool is_null;

	return (const oidvector *) DatumGetPointer(SysCacheGetAttr(PARTRELID, key, column, &is_null));
}

/* Could distribute_by have made it? */
static bool
has_plain_key(Oid relid, HeapTuple key)
{
	Form_pg_partitioned_table form = (Form_pg_partitioned_table) GETSTRUCT(key);

	for (int i = 0; i < form->partnatts; i++)
	{
		Oid type;
		int32 modifier;
		Oid collation;

		if (form->partattrs.values[i] == 0)
			return false;
		get_atttypetypmodcoll(relid, form->partattrs.values[i], &type, &modifier, &collation);
		if (vector_of(key, Anum_pg_partitioned_table_partcollation)->values[i] != collation ||
			vector_of(key, Anum_pg_partitioned_table_partclass)->values[i] !=
				GetDefaultOpClass(type, HASH_AM_OID))
			return false;
	}
	return true;
}

Oid
kluster_dumped_type_function(void)
{
	return LookupFuncName(list_make2(makeString("kluster"), makeString("dumped_type")), -1, NULL, true);
}

static bool
can_be_whole(Oid relid)
{
	HeapTuple key = SearchSysCacheCopy1(PARTRELID, ObjectIdGetDatum(relid));
	List *parts = kluster_parts_by_remainder(relid);
	ListCell *cell;

	if (key == NULL || parts == NIL || !OidIsValid(kluster_dumped_type_function()) ||
		!has_plain_key(relid, key))
		return false;
	foreach(cell, parts)
		if (kluster_has_own_object(lfirst_oid(cell), NULL) ||
			kluster_own_column_rule(lfirst_oid(cell)) != NULL)
			return false;
	return true;
}

bool
kluster_is_dumped_whole(Oid relid)
{
	/* A query asks again for each part and each index. */
	static Oid last = InvalidOid;
	static TimestampTz last_statement = 0;
	static bool is_whole = false;

	if (!OidIsValid(relid) || !kluster_is_dump() || kluster_dumps_foreign_tables())
		return false;
	if (relid != last || last_statement != GetCurrentStatementStartTimestamp())
	{
		is_whole = can_be_whole(relid);
		last = relid;
		last_statement = GetCurrentStatementStartTimestamp();
	}
	return is_whole;
}

PG_FUNCTION_INFO_V1(kluster_dumped_type);

Datum
kluster_dumped_type(PG_FUNCTION_ARGS)
{
	Oid relid = PG_GETARG_OID(0);
	HeapTuple key =
		kluster_is_dumped_whole(relid) ? SearchSysCacheCopy1(PARTRELID, ObjectIdGetDatum(relid)) : NULL;
	Form_pg_partitioned_table form = key == NULL ? NULL : (Form_pg_partitioned_table) GETSTRUCT(key);

	for (int i = 0; form != NULL && i < form->partnatts; i++)
		if (form->partattrs.values[i] == PG_GETARG_INT16(1))
			return CStringGetTextDatum(psprintf(KLUSTER_DUMPED_KEY "%s", i + 1,
												list_length(kluster_table_parts(relid)),
												TextDatumGetCString(PG_GETARG_DATUM(2))));
	return PG_GETARG_DATUM(2);
}
